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
inline bool is_uuid(const Type& type) { return has_kinds(type, TypeKind::string, DatabaseType::Kind::typed_uuid); }
inline bool is_smallint(const Type& type) { return has_kinds(type, TypeKind::integer, DatabaseType::Kind::smallint); }
inline bool is_enum(const Type& type) { return has_kinds(type, TypeKind::string, DatabaseType::Kind::ordered_enum); }
// One of these five, or an array of them.
bool is_captured_type(const Type& type);
// What stands for such a type outside PostgreSQL's rules, and in state with text types. Any other stays as it is.
Type without_captured_type(const Type& type);
// For two types that are equal but for their database types.
Type common_captured_type(const Type& left, const Type& right);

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

// A number of an exact type, with the scale that it has in PostgreSQL. A numeric has that if it has fewer places than
// its type. Otherwise the scale is lost, and the zeros at the end only fill the DECIMAL.
serde::Decimal significant_digits(const Value& value, const Type& type);
// With the scale of its type, at any depth. Keys and topics need that, because they are bytes.
Value with_full_scales(Value value, const Type& type);

// The form that rows have of a string, or of the strings in an array.
Value canonical_value(const Value& value, const DatabaseType& type);
// The standard form of any spelling that PostgreSQL accepts.
std::optional<std::string> parse_uuid(std::string_view text);
// The string as the database stores it.
Value padded_value(const Value& value, const DatabaseType& type);

}  // namespace highwater::sql
