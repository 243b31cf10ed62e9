// SQL's types: the subset of serde's schemas that a column can have. Every value may be NULL.
// A Type is immutable and cheap to copy.
#pragma once

#include <highwater/serde/value.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sql/syntax/expression.h"

namespace highwater::sql {

using Value = serde::Value;

inline constexpr int max_decimal_precision = 1000;
// Custom types and lambdas can build types that are much larger than their text.
inline constexpr std::size_t max_type_nodes = 100'000;
inline constexpr std::size_t max_type_depth = 100;

// `null` is the type of the literal NULL. The numeric kinds are in the order in which they widen.
enum class TypeKind : std::uint8_t {
  null,
  boolean,
  integer,
  bigint,
  decimal,
  float64,
  string,
  bytes,
  time,
  date,
  timestamp,
  array,
  map,
  structure
};

// The type that a value has in a database, where its SQL type does not say all: how a captured column compares, or
// which of PostgreSQL's types it stands for.
struct DatabaseType {
  enum class Kind : std::uint8_t {
    none,
    unknown,     // the topic had no event, so each event decides about padding
    padded,      // PostgreSQL's char(n). Rows hold it without the trailing spaces
    interval,    // as a topic has it: text, or a BIGINT of microseconds. It is converted when it is read
    mysql_text,  // or other text whose equality depends on its collation, which may be unknown
    mysql_enum,  // such text, but sorted by `labels`. A SET has none
    // Under PostgreSQL's rules, computed values have these too.
    precise_instant,     // timestamptz, as a STRING with microseconds, in stored keys. See microseconds.h
    precise_local_time,  // the same for timestamp

    instant,        // timestamptz
    local_time,     // timestamp, in the session's zone. A TIMESTAMP that is neither is in UTC
    duration,       // interval, as a BIGINT of milliseconds
    real,           // a DOUBLE that fits a float
    varying_scale,  // numeric. See scales.h
    money,          // a DECIMAL
    smallint,       // an INTEGER
    // Only in queries of PostgreSQL's catalog, so these are never stored. See system_type.h.
    system,
    vector,
    sort_key,  // a STRING that stands for a value of another type, and is no text
    // These are types of their own, which differ from the type that gives their values a form.
    calendar_interval,  // interval, as a DECIMAL with its days and months. See interval_value.h
    json,               // a STRING with a JSON text
    jsonb,              // a STRING as PostgreSQL prints it, like the following ones
    uuid,
    enumeration,
    citext,
    inet,
    cidr,
    tsvector,
    opaque,  // any other type of the database
  };

  Kind kind = Kind::none;
  std::uint32_t length = 0;  // if padded, in characters; 0 if it has no limit
  std::uint32_t oid = 0;     // of a system type or a vector
  std::string labels = {};   // of an enum, separated by commas; empty if they are not known
  std::string name = {};     // of an enum; empty if it is not known

  bool is_computable() const { return kind >= Kind::precise_instant; }
  bool operator==(const DatabaseType&) const = default;
};

// By which text is compared. See collation.h.
struct Collation {
  // A later one prevails.
  enum class Origin : std::uint8_t { database, column, clause };

  std::string name;  // empty if nothing has named one
  Origin origin = Origin::database;

  bool operator==(const Collation&) const = default;
};

class Type {
 public:
  struct Field;

  Type() = default;
  // Not for DECIMAL, ARRAY, MAP and STRUCT.
  Type(TypeKind kind) : kind_(kind) {}
  static Type decimal(int precision, int scale);
  // TIME(6) or TIMESTAMP(6). See microseconds.h.
  static Type in_microseconds(TypeKind kind);
  static Type array(const Type& element);
  static Type map(const Type& key, const Type& value);
  static Type structure(std::vector<Field> fields);

  TypeKind kind() const { return kind_; }
  bool is(TypeKind kind) const { return kind_ == kind; }
  bool is_numeric() const { return kind_ >= TypeKind::integer && kind_ <= TypeKind::float64; }
  bool is_temporal() const { return kind_ >= TypeKind::time && kind_ <= TypeKind::timestamp; }
  bool has_microseconds() const { return is_temporal() && precision_ > 0; }
  bool is_nested() const { return kind_ >= TypeKind::array; }
  // At any depth.
  bool contains(TypeKind kind) const;
  SqlResult<void> check_limits(Position position) const;

  // Of a DECIMAL, or of the DECIMAL that holds any INTEGER or BIGINT.
  int precision() const;
  int scale() const { return scale_; }
  const Type& element() const;  // of an ARRAY, or the values of a MAP
  const Type& key() const;
  // Of a STRUCT. For an ARRAY or a MAP, its type arguments without names.
  std::span<const Field> fields() const;
  std::optional<std::size_t> field_index(std::string_view name) const;

  // text() does not depend on it, and == only if it is a type of its own.
  const DatabaseType& database_type() const { return database_type_; }
  bool is_own_type() const;
  // The elements of an ARRAY get a computable one too, unless it is that of a vector.
  Type with_database_type(const DatabaseType& type) const;
  // Neither text() nor == depends on it. A column that is no text passes its database's on.
  const Collation& collation() const { return collation_; }
  // The elements of an ARRAY get it too.
  Type with_collation(const Collation& collation) const;

  // As ksqlDB prints it: "STRUCT<`A` DECIMAL(4, 2)>".
  std::string text() const;
  bool operator==(const Type& other) const;
  // Whether their values are stored alike, as those of a uuid and a STRING are.
  bool has_form_of(const Type& other) const;

 private:
  struct Children;
  Type(TypeKind kind, std::vector<Field> fields);

  TypeKind kind_ = TypeKind::null;
  int precision_ = 0;
  int scale_ = 0;
  DatabaseType database_type_;
  Collation collation_;
  std::shared_ptr<const Children> children_;
};

struct Type::Field {
  std::string name;
  Type type;

  bool operator==(const Field&) const = default;
};

std::string_view kind_name(TypeKind kind);

// Finds a type that CREATE TYPE defined. May be empty.
using CustomTypes = std::function<std::optional<Type>(const std::string& name)>;
SqlResult<Type> resolve_type(const TypeName& name, const CustomTypes& custom = {});

// The narrowest type that both widen to implicitly, if any. Beside text, a type with its form widens to text.
std::optional<Type> common_type(const Type& left, const Type& right);

}  // namespace highwater::sql
