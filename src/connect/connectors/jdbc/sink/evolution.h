// Which columns of a table are too narrow for a statement. The sink alters at once what it has defined itself: a
// column's comment records that definition, and stops matching when a user changes the column. It alters a column that
// a user has defined only after that has refused a captured row. No I/O.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/jdbc/sink/statement.h"

namespace highwater::connect::jdbc_sink {

struct StoredColumn {
  std::string name;
  std::string type;  // spelled as the dialect's column_type() does
  bool is_nullable = true;
  bool is_filled = false;  // by a default or an expression, if an insert leaves it out
  std::string comment;
  const Column* field = nullptr;  // null if the statement has none for it
  bool is_key = false;
  bool keeps_encoding = false;  // of that field, as in logical_types.h

  bool is_own() const;
};

// The sink has chosen the type; and also NOT NULL, for a column that is no key.
std::string own_comment(std::string_view type);
std::string own_required_comment(std::string_view type);
struct ColumnConstraints {
  bool is_required = false;
};
// One of those, or one that leaves the type to the first value.
std::string new_column_comment(const Column& column, std::string_view type, ColumnConstraints constraints = {});

struct Alteration {
  const StoredColumn* column = nullptr;
  std::string type;
  bool is_nullable = true;
  std::string comment;
};

struct Alterations {
  std::vector<Alteration> own;      // to be made now
  std::vector<Alteration> advised;  // may explain a refusal
  std::vector<std::string> warnings;
};

struct TypeRules {
  // Of a new column. Empty if the field says nothing about an existing one.
  std::function<std::string(const Schema&)> type_of;
  // A type that holds the values of both; nothing if one is unknown.
  std::optional<std::string> (*common_type)(std::string_view stored, std::string_view wanted) = nullptr;
  // The same for any type that a user may have chosen.
  std::optional<std::string> (*wider_type)(std::string_view stored, std::string_view wanted) = nullptr;
  bool (*is_text)(std::string_view type) = nullptr;
};

Alterations plan_alterations(const Statement& statement, std::span<const StoredColumn> columns, const TypeRules& rules,
                             const Options& options);

enum class Widening : std::uint8_t {
  same_kind,
  also_to_text,  // from a number, a time or the like
  durations,     // the sink's own `time` columns of PostgreSQL become `interval`, where the change exceeds a day
  null_keys,     // a unique key that admits null replaces the primary key, if the sink has created the table
};

// For a column that has refused the change, and that the sink has not defined. Nothing if no alteration is safe.
std::optional<Alteration> plan_widening(const Change& change, const StoredColumn& column, Widening kind,
                                        const TypeRules& rules, const Options& options);

// A statement that would help if a refusal mentions its column or type.
struct Advice {
  std::string column;
  std::string type;  // empty if it stays
  std::string sql;
};
// The end of a sentence; empty if nothing applies.
std::string advice_for(std::string_view refusal, std::span<const Advice> advice);
// The first that the refusal names; empty if there is none.
std::string advised_column(std::string_view refusal, std::span<const Advice> advice);

}  // namespace highwater::connect::jdbc_sink
