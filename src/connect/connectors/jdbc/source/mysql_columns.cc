#include "connect/connectors/jdbc/source/mysql_columns.h"

#include <cstdint>

namespace highwater::connect::jdbc_source {
namespace {

// enum_field_types, without those of strings.
enum class FieldType : std::uint8_t {
  tiny = 1,
  small = 2,
  integer = 3,
  float32 = 4,
  float64 = 5,
  null = 6,
  timestamp = 7,
  big = 8,
  medium = 9,
  date = 10,
  time = 11,
  datetime = 12,
  year = 13,
  bit = 16,
  json = 245,
  decimal = 246,
};

const char* type_of(const mysql::Field& field, const jdbc::MysqlAddress& address) {
  const bool is_flag = address.has_booleans && field.length == 1;
  switch (static_cast<FieldType>(field.type)) {
    case FieldType::tiny:
      return field.is_unsigned ? "int2" : is_flag ? "flag" : "int1";
    case FieldType::small:
      return field.is_unsigned ? "int4" : "int2";
    case FieldType::medium:
    case FieldType::integer:
      return field.is_unsigned ? "int8" : "int4";
    case FieldType::big:
      return "int8";
    case FieldType::bit:
      return is_flag             ? "flag"
             : field.length < 8  ? "int1"
             : field.length < 16 ? "int2"
             : field.length < 32 ? "int4"
                                 : "int8";
    case FieldType::float32:
      return "float4";
    case FieldType::float64:
      return "float8";
    case FieldType::decimal:
      return "numeric";
    case FieldType::null:
      return "null";
    case FieldType::timestamp:
      return "timestamptz";
    case FieldType::datetime:
      return "timestamp";
    case FieldType::date:
      return "date";
    case FieldType::time:
      return "duration";
    case FieldType::year:
      return address.years_are_dates ? "year" : "int4";
    case FieldType::json:
      return "text";
  }
  return field.collation == mysql::binary_collation ? "blob" : "text";
}

}  // namespace

ResultColumn mysql_column(const mysql::Field& field, const jdbc::MysqlAddress& address) {
  ResultColumn column{.name = field.name,
                      .type = type_of(field, address),
                      .is_required = !field.is_nullable,
                      .is_serial = field.is_auto_increment};
  if (column.type.starts_with("timestamp")) column.modifier = field.decimals;
  if (column.type == "numeric") {
    const std::uint32_t precision = field.length - (field.decimals > 0 ? 1 : 0) - (field.is_unsigned ? 0 : 1);
    column.modifier = static_cast<std::int32_t>((precision & 0xff) << 16 | field.decimals) + 4;
  }
  return column;
}

const char* mysql_conversion(const mysql::Field& field) {
  const auto type = static_cast<FieldType>(field.type);
  return type == FieldType::float32 ? " + 0e0" : type == FieldType::bit ? " + 0" : nullptr;
}

}  // namespace highwater::connect::jdbc_source
