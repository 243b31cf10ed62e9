// The names of database types, and the forms in which their values are compared.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "sql/types/type.h"

namespace highwater::sql {

// The names are those of cdc::column_types_header, and are stored in commands. Any other name is opaque.
DatabaseType parse_database_type(std::string_view name);
std::string database_type_name(const DatabaseType& type);

inline bool has_kinds(const Type& type, TypeKind kind, DatabaseType::Kind in_database) {
  return type.is(kind) && type.database_type().kind == in_database;
}
inline bool is_instant(const Type& type) { return has_kinds(type, TypeKind::timestamp, DatabaseType::Kind::instant); }
inline bool is_local_time(const Type& type) {
  return has_kinds(type, TypeKind::timestamp, DatabaseType::Kind::local_time);
}
inline bool is_duration(const Type& type) { return has_kinds(type, TypeKind::bigint, DatabaseType::Kind::duration); }
// A captured interval, which counts microseconds.
inline bool is_captured_duration(const Type& type) {
  return has_kinds(type, TypeKind::bigint, DatabaseType::Kind::interval);
}
inline bool is_real(const Type& type) { return has_kinds(type, TypeKind::float64, DatabaseType::Kind::real); }
inline bool has_varying_scale(const Type& type) {
  return has_kinds(type, TypeKind::decimal, DatabaseType::Kind::varying_scale);
}

inline bool is_jsonb(const Type& type) { return has_kinds(type, TypeKind::string, DatabaseType::Kind::jsonb); }
// json or jsonb.
inline bool is_json_text(const Type& type) {
  return is_jsonb(type) || has_kinds(type, TypeKind::string, DatabaseType::Kind::json);
}
inline bool is_uuid(const Type& type) { return has_kinds(type, TypeKind::string, DatabaseType::Kind::uuid); }
inline bool is_smallint(const Type& type) { return has_kinds(type, TypeKind::integer, DatabaseType::Kind::smallint); }
inline bool is_money(const Type& type) { return has_kinds(type, TypeKind::decimal, DatabaseType::Kind::money); }
inline bool is_enum(const Type& type) { return has_kinds(type, TypeKind::string, DatabaseType::Kind::enumeration); }
inline bool is_mysql_enum(const Type& type) {
  return has_kinds(type, TypeKind::string, DatabaseType::Kind::mysql_enum);
}
// An enum of either database whose order is known.
inline bool has_labels(const Type& type) { return type.is(TypeKind::string) && !type.database_type().labels.empty(); }
inline bool is_citext(const Type& type) { return has_kinds(type, TypeKind::string, DatabaseType::Kind::citext); }
inline bool is_cidr(const Type& type) { return has_kinds(type, TypeKind::string, DatabaseType::Kind::cidr); }
inline bool is_address(const Type& type) {
  return is_cidr(type) || has_kinds(type, TypeKind::string, DatabaseType::Kind::inet);
}
// Only its text is known. Two values from the database are taken as equal if that is.
inline bool is_opaque(const Type& type) {
  return type.is(TypeKind::string) && type.database_type().kind >= DatabaseType::Kind::tsvector;
}

inline bool is_plain_array(const Type& type) { return type.is(TypeKind::array) && !type.element().is_nested(); }
// The type itself, or that of an array's elements.
inline const Type& scalar_of(const Type& type) { return type.is(TypeKind::array) ? scalar_of(type.element()) : type; }

// A type of its own with the form of text, a smallint, or an array of either.
inline bool is_captured_type(const Type& type) {
  const Type& scalar = scalar_of(type);
  return is_smallint(scalar) || (scalar.is(TypeKind::string) && scalar.is_own_type());
}
// The type that gives such a type its form. Any other stays as it is.
Type without_captured_type(const Type& type);
// For a name that a cast or a column may have, such as JSONB.
std::optional<Type> captured_type_named(std::string_view name);
// That name, or nothing.
std::string_view captured_type_name(const Type& type);

Type json_text_type();
Type jsonb_type();
Type uuid_type();
Type smallint_type();
Type instant_type();
Type local_time_type();
Type duration_type();
Type real_type();
// By default, for a numeric whose digits no operand limits.
Type varying_decimal(int whole_digits = 38, int scale = 38);

// The form that rows have of a uuid, of a char(n), or of such strings in an array.
Value canonical_value(const Value& value, const DatabaseType& type);
// The standard form of any spelling that PostgreSQL accepts.
std::optional<std::string> parse_uuid(std::string_view text);

}  // namespace highwater::sql
