#include "connect/verify/record_keys.h"

#include <fmt/core.h>

#include "connect/verify/comparison/rows.h"
#include "connect/verify/probe.h"
#include "serde/cdc/placeholder.h"

namespace highwater::connect::verify {
namespace {

using comparison::Kind;

// The kind of cell, and its text.
std::optional<std::pair<Kind, std::string>> cell_of(const TypedValue& typed) {
  const Value& value = typed.value;
  const Type type = value.type();
  std::string text;
  if (type == Type::date) comparison::append_date(text, value.as_int());
  if (type == Type::time) comparison::append_time(text, value.as_int(), 1'000'000);
  if (type == Type::timestamp) comparison::append_timestamp(text, value.as_int(), 1'000'000);
  if (serde::is_temporal(type))
    return std::pair(type == Type::date ? Kind::date : type == Type::time ? Kind::time : Kind::instant, text);
  if (type == Type::boolean || serde::is_integer(type)) return std::pair(Kind::integer, std::to_string(value.as_int()));
  if (serde::is_float(type)) return std::pair(Kind::float64, fmt::format("{}", value.as_double()));
  if (type == Type::decimal) return std::pair(Kind::decimal, value.as_decimal().to_string());
  if (type == Type::string || type == Type::bytes)
    return std::pair(type == Type::string ? Kind::text : Kind::bytes, std::string(value.as_string()));
  // Debezium's VariableScaleDecimal.
  const auto scale = value_at(typed, {"scale"}), digits = value_at(typed, {"value"});
  if (!scale || !digits || digits->value.type() != Type::bytes) return std::nullopt;
  const auto number = serde::Decimal::from_bytes(digits->value.as_string(), static_cast<int>(scale->value.as_int()));
  if (!number) return std::nullopt;
  return std::pair(Kind::decimal, number->to_string());
}

std::optional<TypedValue> value_of_part(const Record& record, const RecordColumn& part) {
  if (!part.path) return std::nullopt;
  auto value = value_at(part.is_in_key ? record.key : record.value, *part.path);
  if (value || part.is_in_key || part.path->empty() || part.path->front() != "after") return value;
  std::vector<std::string> path = *part.path;
  path.front() = "before";
  return value_at(record.value, path);
}

std::optional<std::string> common_text(const TypedValue& value, const RecordColumn& part) {
  const auto cell = cell_of(value);
  if (!cell) return std::nullopt;
  // JSON without schemas has a decimal in base64.
  if (part.type.kind == Kind::decimal && cell->first == Kind::text && !value.schema) return std::nullopt;
  const auto rules = comparison::rules_for(part.type, {cell->first}, part.conversion);
  if (!rules.is_certain || part.rule.to_zone) return std::nullopt;
  const comparison::Rule form{.form = part.rule.form, .max_length = part.rule.max_length};
  std::string buffer, common;
  return std::string(form.apply(rules.copy.apply(cell->second, buffer), common).value_or(""));
}

}  // namespace

std::optional<std::string> key_of_record(const Record& record, const RecordLayout& layout) {
  std::string key;
  for (const RecordColumn& part : layout.key) {
    const std::optional<TypedValue> value = value_of_part(record, part);
    const std::optional<std::string> text = value ? common_text(*value, part) : part.constant;
    if (!text) return std::nullopt;
    comparison::append_key_part(key, *text);
  }
  return key;
}

std::map<std::string, std::optional<std::string>> values_of_record(const Record& record, const RecordLayout& layout) {
  std::map<std::string, std::optional<std::string>> values;
  for (const auto& [name, part] : layout.values) {
    const std::optional<TypedValue> value = value_of_part(record, part);
    if (!value) continue;
    const std::optional<std::string> text = common_text(*value, part);
    if (value->value.is_null() || (text && *text != cdc::default_placeholder)) values[name] = text;
  }
  return values;
}

bool may_be_from(const TypedValue& event, std::string_view prefix, std::string_view schema, std::string_view table) {
  const auto field = [&](const char* name) -> std::optional<std::string> {
    const std::optional<TypedValue> value = value_at(event, {"source", name});
    if (!value || value->value.type() != Type::string) return std::nullopt;
    return std::string(value->value.as_string());
  };
  if (!field("connector") || !field("table")) return true;
  return field("name") == prefix && field("table") == table &&
         (field("schema") ? field("schema") : field("db")) == schema;
}

}  // namespace highwater::connect::verify
