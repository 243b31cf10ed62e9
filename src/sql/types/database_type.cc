#include "sql/types/database_type.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "common/foundation/base/whole_number.h"

namespace highwater::sql {
namespace {

constexpr auto database_type_names = std::to_array<std::string_view>(
    {"", "unknown", "char", "uuid", "citext", "enum", "money", "interval", "opaque", "mysql",
     "interval with days and months", "timestamptz in microseconds", "timestamp in microseconds",
     "timestamp with time zone", "timestamp without time zone", "interval in milliseconds", "single precision",
     "numeric without scale"});
constexpr std::uint32_t max_padded_length = 10 << 20;  // PostgreSQL's

// PostgreSQL also reads upper case, braces and other places of the hyphens.
Value canonical_uuid(const Value& value) {
  std::string text;
  for (const char letter : value.as_string())
    if (letter != '-' && letter != '{' && letter != '}')
      text += static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  if (text.size() != 32) return value;
  for (const std::size_t at : {8U, 13U, 18U, 23U}) text.insert(at, 1, '-');
  return Value::string(text);
}

}  // namespace

DatabaseType parse_database_type(std::string_view name) {
  using Kind = DatabaseType::Kind;
  if (constexpr std::string_view opening = "char("; name.starts_with(opening) && name.ends_with(')')) {
    const auto length = whole_number<std::uint32_t>(name.substr(opening.size(), name.size() - opening.size() - 1));
    return {Kind::padded, std::min(length.value_or(0), max_padded_length)};
  }
  if (name == "nondeterministic") return {Kind::caseless};
  const auto* found = std::ranges::find(database_type_names, name);
  return {found == database_type_names.end() ? Kind::opaque : static_cast<Kind>(found - database_type_names.begin())};
}

std::string database_type_name(DatabaseType type) {
  if (type.kind == DatabaseType::Kind::padded) return fmt::format("char({})", type.length);
  if (type.kind >= DatabaseType::Kind::system) return {};
  return std::string(database_type_names[static_cast<std::size_t>(type.kind)]);
}

Type instant_type() { return Type(TypeKind::timestamp).with_database_type({DatabaseType::Kind::instant}); }
Type local_time_type() { return Type(TypeKind::timestamp).with_database_type({DatabaseType::Kind::local_time}); }
Type duration_type() { return Type(TypeKind::bigint).with_database_type({DatabaseType::Kind::duration}); }
Type real_type() { return Type(TypeKind::float64).with_database_type({DatabaseType::Kind::real}); }

Type varying_decimal(int whole_digits, int scale) {
  return Type::decimal(whole_digits + scale, scale).with_database_type({DatabaseType::Kind::varying_scale});
}

serde::Decimal significant_digits(const Value& value, const Type& type) {
  if (!has_varying_scale(type)) return value.as_decimal();
  const serde::Decimal number = value.as_decimal().without_trailing_zeros();
  return number.scale() >= 0 ? number : number.with_scale(0).value_or(number);
}

Value canonical_value(const Value& value, DatabaseType type) {
  if (type.kind != DatabaseType::Kind::padded && type.kind != DatabaseType::Kind::uuid) return value;
  if (value.type() == serde::Type::array) {
    std::vector<Value> items;
    for (const Value& item : value.items()) items.push_back(canonical_value(item, type));
    return Value::array(std::move(items));
  }
  if (value.type() != serde::Type::string) return value;
  if (type.kind == DatabaseType::Kind::uuid) return canonical_uuid(value);
  const std::string_view text = value.as_string();
  return text.ends_with(' ') ? Value::string(text.substr(0, text.find_last_not_of(' ') + 1)) : value;
}

Value padded_value(const Value& value, DatabaseType type) {
  if (value.type() != serde::Type::string) return value;
  std::string text(value.as_string());
  const auto characters =
      static_cast<std::uint32_t>(std::ranges::count_if(text, [](char byte) { return (byte & 0xc0) != 0x80; }));
  return Value::string(text.append(type.length - std::min(type.length, characters), ' '));
}

}  // namespace highwater::sql
