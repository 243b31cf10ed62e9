#include "sql/types/database_type.h"

#include <fmt/core.h>

#include <algorithm>
#include <span>
#include <utility>

#include "common/foundation/base/text.h"
#include "common/foundation/base/whole_number.h"
#include "sql/types/padding.h"

namespace highwater::sql {
namespace {

using NamedKind = std::pair<std::string_view, DatabaseType::Kind>;

// Commands have the first name of a kind.
constexpr NamedKind database_type_names[] = {{"", DatabaseType::Kind::none},
                                             {"unknown", DatabaseType::Kind::unknown},
                                             {"interval", DatabaseType::Kind::interval},
                                             {"mysql", DatabaseType::Kind::mysql_text},
                                             {"nondeterministic", DatabaseType::Kind::mysql_text},
                                             {"mysql enum", DatabaseType::Kind::mysql_enum},
                                             {"timestamptz in microseconds", DatabaseType::Kind::precise_instant},
                                             {"timestamp in microseconds", DatabaseType::Kind::precise_local_time},
                                             {"timestamp with time zone", DatabaseType::Kind::instant},
                                             {"timestamp without time zone", DatabaseType::Kind::local_time},
                                             {"interval in milliseconds", DatabaseType::Kind::duration},
                                             {"single precision", DatabaseType::Kind::real},
                                             {"numeric without scale", DatabaseType::Kind::varying_scale},
                                             {"money", DatabaseType::Kind::money},
                                             {"smallint", DatabaseType::Kind::smallint},
                                             {"interval with days and months", DatabaseType::Kind::calendar_interval},
                                             {"json text", DatabaseType::Kind::json},
                                             {"jsonb", DatabaseType::Kind::jsonb},
                                             {"binary json", DatabaseType::Kind::jsonb},
                                             {"uuid", DatabaseType::Kind::uuid},
                                             {"typed uuid", DatabaseType::Kind::uuid},
                                             {"enum", DatabaseType::Kind::enumeration},
                                             {"citext", DatabaseType::Kind::citext},
                                             {"inet", DatabaseType::Kind::inet},
                                             {"cidr", DatabaseType::Kind::cidr},
                                             {"tsvector", DatabaseType::Kind::tsvector},
                                             {"opaque", DatabaseType::Kind::opaque}};
constexpr NamedKind captured_type_names[] = {
    {"JSON", DatabaseType::Kind::json},        {"JSONB", DatabaseType::Kind::jsonb}, {"UUID", DatabaseType::Kind::uuid},
    {"CITEXT", DatabaseType::Kind::citext},    {"INET", DatabaseType::Kind::inet},   {"CIDR", DatabaseType::Kind::cidr},
    {"SMALLINT", DatabaseType::Kind::smallint}};
constexpr std::string_view named_enum_prefix = "enum:";
constexpr std::string_view labels_prefix = " of ";
constexpr std::uint32_t max_padded_length = 10 << 20;  // PostgreSQL's

std::string_view name_among(std::span<const NamedKind> names, DatabaseType::Kind kind) {
  const auto found = std::ranges::find(names, kind, &NamedKind::second);
  return found == names.end() ? "" : found->first;
}

}  // namespace

DatabaseType parse_database_type(std::string_view name) {
  if (name == "char(mixed)") return own_padding();
  if (constexpr std::string_view opening = "char("; name.starts_with(opening) && name.ends_with(')')) {
    const auto length = whole_number<std::uint32_t>(name.substr(opening.size(), name.size() - opening.size() - 1));
    return {DatabaseType::Kind::padded, std::min(length.value_or(0), max_padded_length)};
  }
  DatabaseType type;
  if (const std::size_t end = name.find(labels_prefix); end != std::string_view::npos) {
    type.labels = name.substr(end + labels_prefix.size());
    name = name.substr(0, end);
  }
  if (name.starts_with(named_enum_prefix)) type.name = std::exchange(name, "enum").substr(named_enum_prefix.size());
  const auto* found = std::ranges::find(database_type_names, name, &NamedKind::first);
  type.kind = found == std::end(database_type_names) ? DatabaseType::Kind::opaque : found->second;
  return type;
}

std::string database_type_name(const DatabaseType& type) {
  if (type == own_padding()) return "char(mixed)";
  if (type.kind == DatabaseType::Kind::padded) return fmt::format("char({})", type.length);
  return fmt::format("{}{}{}{}", type.name.empty() ? name_among(database_type_names, type.kind) : named_enum_prefix,
                     type.name, type.labels.empty() ? "" : labels_prefix, type.labels);
}

Type without_captured_type(const Type& type) {
  if (!is_captured_type(type)) return type;
  if (!type.is(TypeKind::array)) return type.with_database_type({});
  return Type::array(without_captured_type(type.element())).with_collation(type.collation());
}

std::optional<Type> captured_type_named(std::string_view name) {
  const auto* found = std::ranges::find(captured_type_names, name, &NamedKind::first);
  if (found == std::end(captured_type_names)) return std::nullopt;
  return name == "SMALLINT" ? smallint_type() : Type(TypeKind::string).with_database_type({found->second});
}

std::string_view captured_type_name(const Type& type) {
  return type.is_nested() ? "" : name_among(captured_type_names, type.database_type().kind);
}

Type json_text_type() { return Type(TypeKind::string).with_database_type({DatabaseType::Kind::json}); }
Type jsonb_type() { return Type(TypeKind::string).with_database_type({DatabaseType::Kind::jsonb}); }
Type uuid_type() { return Type(TypeKind::string).with_database_type({DatabaseType::Kind::uuid}); }
Type smallint_type() { return Type(TypeKind::integer).with_database_type({DatabaseType::Kind::smallint}); }
Type instant_type() { return Type(TypeKind::timestamp).with_database_type({DatabaseType::Kind::instant}); }
Type local_time_type() { return Type(TypeKind::timestamp).with_database_type({DatabaseType::Kind::local_time}); }
Type duration_type() { return Type(TypeKind::bigint).with_database_type({DatabaseType::Kind::duration}); }
Type real_type() { return Type(TypeKind::float64).with_database_type({DatabaseType::Kind::real}); }

Type varying_decimal(int whole_digits, int scale) {
  return Type::decimal(whole_digits + scale, scale).with_database_type({DatabaseType::Kind::varying_scale});
}

Value canonical_value(const Value& value, const DatabaseType& type) {
  if (type.kind != DatabaseType::Kind::padded && type.kind != DatabaseType::Kind::uuid) return value;
  if (value.type() == serde::Type::array) {
    std::vector<Value> items;
    for (const Value& item : value.items()) items.push_back(canonical_value(item, type));
    return Value::array(std::move(items));
  }
  if (value.type() != serde::Type::string) return value;
  if (type.kind == DatabaseType::Kind::uuid)
    return parse_uuid(value.as_string()).transform(Value::string).value_or(value);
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

}  // namespace highwater::sql
