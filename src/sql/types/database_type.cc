#include "sql/types/database_type.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "common/foundation/base/text.h"
#include "common/foundation/base/whole_number.h"

namespace highwater::sql {
namespace {

constexpr auto database_type_names = std::to_array<std::string_view>({"",
                                                                      "unknown",
                                                                      "char",
                                                                      "uuid",
                                                                      "citext",
                                                                      "enum",
                                                                      "money",
                                                                      "interval",
                                                                      "opaque",
                                                                      "mysql",
                                                                      "interval with days and months",
                                                                      "timestamptz in microseconds",
                                                                      "timestamp in microseconds",
                                                                      "timestamp with time zone",
                                                                      "timestamp without time zone",
                                                                      "interval in milliseconds",
                                                                      "single precision",
                                                                      "numeric without scale",
                                                                      "json text",
                                                                      "binary json",
                                                                      "typed uuid",
                                                                      "smallint"});
constexpr std::string_view ordered_enum_prefix = "enum of ";
constexpr std::string_view named_enum_prefix = "enum:";  // then NAME of LABELS
constexpr std::uint32_t max_padded_length = 10 << 20;    // PostgreSQL's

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
  if (name.starts_with(ordered_enum_prefix))
    return {.kind = Kind::ordered_enum, .labels = std::string(name.substr(ordered_enum_prefix.size()))};
  if (const std::size_t end = name.find(" of "); name.starts_with(named_enum_prefix) && end != std::string_view::npos)
    return {.kind = Kind::ordered_enum,
            .labels = std::string(name.substr(end + 4)),
            .name = std::string(name.substr(0, end).substr(named_enum_prefix.size()))};
  if (name == "jsonb") return {Kind::jsonb};
  if (name == "nondeterministic") return {Kind::caseless};
  const auto* found = std::ranges::find(database_type_names, name);
  return {found == database_type_names.end() ? Kind::opaque : static_cast<Kind>(found - database_type_names.begin())};
}

std::string database_type_name(const DatabaseType& type) {
  if (!type.name.empty()) return fmt::format("{}{} of {}", named_enum_prefix, type.name, type.labels);
  if (type.kind == DatabaseType::Kind::ordered_enum) return std::string(ordered_enum_prefix) + type.labels;
  if (type.kind == DatabaseType::Kind::padded) return fmt::format("char({})", type.length);
  if (type.kind >= DatabaseType::Kind::system) return {};
  return std::string(database_type_names[static_cast<std::size_t>(type.kind)]);
}

bool is_captured_type(const Type& type) {
  if (type.is(TypeKind::array)) return is_captured_type(type.element());
  return is_json_text(type) || is_uuid(type) || is_smallint(type) || is_enum(type);
}

Type without_captured_type(const Type& type) {
  using Kind = DatabaseType::Kind;
  if (!is_captured_type(type)) return type;
  if (type.is(TypeKind::array)) {
    const Type element = without_captured_type(type.element());
    return Type::array(element.with_database_type({})).with_database_type(element.database_type());
  }
  if (is_jsonb(type)) return type.with_database_type({Kind::opaque});
  return type.with_database_type({is_uuid(type) ? Kind::uuid : is_enum(type) ? Kind::enumeration : Kind::none});
}

Type common_captured_type(const Type& left, const Type& right) {
  if (left.is(TypeKind::array)) return Type::array(common_captured_type(left.element(), right.element()));
  // Labels are only ever added.
  if (is_enum(left) && is_enum(right))
    return left.database_type().labels.size() < right.database_type().labels.size() ? right : left;
  return left.database_type() == right.database_type() ? left : left.with_database_type({});
}

Type json_text_type() { return Type(TypeKind::string).with_database_type({DatabaseType::Kind::json}); }
Type jsonb_type() { return Type(TypeKind::string).with_database_type({DatabaseType::Kind::jsonb}); }
Type uuid_type() { return Type(TypeKind::string).with_database_type({DatabaseType::Kind::typed_uuid}); }
Type smallint_type() { return Type(TypeKind::integer).with_database_type({DatabaseType::Kind::smallint}); }
Type instant_type() { return Type(TypeKind::timestamp).with_database_type({DatabaseType::Kind::instant}); }
Type local_time_type() { return Type(TypeKind::timestamp).with_database_type({DatabaseType::Kind::local_time}); }
Type duration_type() { return Type(TypeKind::bigint).with_database_type({DatabaseType::Kind::duration}); }
Type real_type() { return Type(TypeKind::float64).with_database_type({DatabaseType::Kind::real}); }

Type varying_decimal(int whole_digits, int scale) {
  return Type::decimal(whole_digits + scale, scale).with_database_type({DatabaseType::Kind::varying_scale});
}

serde::Decimal significant_digits(const Value& value, const Type& type) {
  if (!has_varying_scale(type) || value.as_decimal().scale() < type.scale()) return value.as_decimal();
  const serde::Decimal number = value.as_decimal().without_trailing_zeros();
  return number.scale() >= 0 ? number : number.with_scale(0).value_or(number);
}

Value with_full_scales(Value value, const Type& type) {
  if (value.type() == serde::Type::decimal && value.as_decimal().scale() < type.scale())
    return value.as_decimal().with_scale(type.scale()).transform(Value::decimal).value_or(value);
  if (value.is_null() || !type.is_nested() || !type.contains(TypeKind::decimal)) return value;
  const std::span<Value> items = value.mutable_items();
  for (std::size_t i = 0; i < items.size(); ++i)
    items[i] = with_full_scales(std::move(items[i]), type.fields()[i % type.fields().size()].type);
  return value;
}

Value canonical_value(const Value& value, const DatabaseType& type) {
  if (type.kind == DatabaseType::Kind::typed_uuid) return canonical_value(value, {DatabaseType::Kind::uuid});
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

std::optional<std::string> parse_uuid(std::string_view text) {
  if (text.starts_with('{') && text.ends_with('}')) text = text.substr(1, text.size() - 2);
  std::string digits;
  while (!text.empty() && digits.size() < 32) {
    if (!digits.empty() && text.starts_with('-')) text.remove_prefix(1);
    if (text.size() < 4) return std::nullopt;
    digits += lower_case(text.substr(0, 4));
    text.remove_prefix(4);
  }
  if (!text.empty() || digits.size() != 32 || digits.find_first_not_of("0123456789abcdef") != std::string::npos)
    return std::nullopt;
  for (const std::size_t at : {20U, 16U, 12U, 8U}) digits.insert(at, "-");
  return digits;
}

Value padded_value(const Value& value, const DatabaseType& type) {
  if (value.type() != serde::Type::string) return value;
  std::string text(value.as_string());
  const auto characters =
      static_cast<std::uint32_t>(std::ranges::count_if(text, [](char byte) { return (byte & 0xc0) != 0x80; }));
  return Value::string(text.append(type.length - std::min(type.length, characters), ' '));
}

}  // namespace highwater::sql
