#include <algorithm>
#include <array>

#include "common/foundation/base/whole_number.h"
#include "serde/plain/conversion.h"
#include "sql/functions/scalar.h"
#include "sql/types/json_value.h"

namespace highwater::sql {
namespace {

// Like Jackson, ignores what follows the first object or array.
std::string_view first_json_value(std::string_view text) {
  int depth = 0;
  bool in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '"') in_string = !in_string;
    if (c == '\\') ++i;
    if (in_string) continue;
    if (c == '{' || c == '[') ++depth;
    if ((c == '}' || c == ']') && --depth == 0) return text.substr(0, i + 1);
  }
  return text;
}

// Reports bad JSON, which then reads as null.
Json json_argument(const Call& call, std::size_t i) {
  auto parsed = Json::parse(first_json_value(call.text(i)));
  if (parsed) return std::move(*parsed);
  call.fail(parsed.error().text);
  return {};
}

// Consumes .name, [0], ["name"] or ['name'].
std::optional<std::string_view> take_path_step(std::string_view& path) {
  const bool is_quoted = path.starts_with("[\"") || path.starts_with("['");
  const std::size_t delimiter = is_quoted ? 2 : 1;
  std::size_t end = std::string_view::npos;
  if (path[0] == '.') end = std::min(path.find_first_of(".[", 1), path.size());
  if (path[0] == '[') end = is_quoted ? path.find(std::string{path[1], ']'}, 2) : path.find(']');
  if (end == std::string_view::npos) return std::nullopt;
  const std::string_view step = path.substr(delimiter, end - delimiter);
  path.remove_prefix(path[0] == '.' ? end : end + delimiter);
  return step;
}

Value extract_json_field(const Call& call) {
  if (!call.text(1).starts_with('$')) return call.fail("The path must start with $");
  const Json document = json_argument(call, 0);
  const Json* node = &document;
  for (std::string_view path = call.text(1).substr(1); !path.empty();) {
    const auto step = take_path_step(path);
    if (!step) return call.fail("The path must look like $.name[0]");
    node = node->is_array() ? &node->at(whole_number<std::size_t>(*step).value_or(SIZE_MAX)) : &(*node)[*step];
  }
  if (node->is_null()) return {};
  return serde::text_value(node->is_string() ? node->text() : node->dump());
}

Value json_array_contains(const Call& call) {
  const Json array = Json::parse(call.text(0)).value_or(Json());
  const Type& type = call.match.types[1];
  return Value::boolean(std::ranges::any_of(array.items(), [&](const Json& item) {
    if (call[1].is_null()) return item.is_null();
    if (item.is_number() != type.is_numeric() || item.is_bool() != type.is(TypeKind::boolean)) return false;
    return from_api_json(item, type).value_or(Value()) == call[1];
  }));
}

Value json_array_length(const Call& call) {
  const Json array = json_argument(call, 0);
  return array.is_array() ? wrap_integer(TypeKind::integer, array.size()) : Value();
}

void append_json_records(const Json& object, std::vector<Value>& items) {
  for (const auto& [key, member] : object.members())
    items.insert(items.end(), {serde::text_value(key), Value::string(member.dump())});
}

Value json_concat(const Call& call) {
  std::vector<Value> records;
  std::string elements;
  bool all_objects = true;
  for (std::size_t i = 0; call.has(i); ++i) {
    const Json part = json_argument(call, i);
    if (!call.error.empty()) return {};
    all_objects = all_objects && part.is_object();
    append_json_records(part, records);
    for (const Json& item : part.is_array() ? part.items() : std::span(&part, 1))
      item.dump_to(elements.append(elements.empty() ? "" : ","));
    if (elements.size() > max_result_bytes) return call.too_large();
  }
  if (!all_objects) return Value::string("[" + elements + "]");
  const Value merged = Value::map(std::move(records));
  std::string out = "{";
  for (std::size_t i = 0; i < merged.size(); ++i) {
    append_json_string(out.append(i > 0 ? "," : ""), merged.key(i).as_string());
    out.append(":").append(merged.value(i).as_string());
  }
  return Value::string(out + "}");
}

Value json_items(const Call& call) {
  const Json array = json_argument(call, 0);
  std::vector<Value> items;
  for (const Json& item : array.items()) items.push_back(Value::string(item.dump()));
  return array.is_array() ? Value::array(std::move(items)) : Value();
}

Value json_keys(const Call& call) {
  const Json object = json_argument(call, 0);
  std::vector<Value> items;
  for (const Json::Member& member : object.members()) items.push_back(serde::text_value(member.key));
  return object.is_object() ? Value::array(std::move(items)) : Value();
}

Value json_records(const Call& call) {
  const Json object = json_argument(call, 0);
  std::vector<Value> items;
  append_json_records(object, items);
  return object.is_object() ? Value::map(std::move(items)) : Value();
}

Value to_json_string(const Call& call) {
  std::string out;
  append_api_json(out, call[0], call.match.types[0]);
  return Value::string(out);
}

constexpr auto json_table = std::to_array<ScalarFunction>({
    {"EXTRACTJSONFIELD(STRING, STRING) STRING", extract_json_field},
    {"IS_JSON_STRING(STRING) BOOLEAN",
     [](const Call& call) { return Value::boolean(Json::parse(call.text(0)).has_value()); }, Evaluation::takes_nulls},
    {"JSON_ARRAY_CONTAINS(STRING, PRIMITIVE) BOOLEAN", json_array_contains, Evaluation::takes_nulls},
    {"JSON_ARRAY_LENGTH(STRING) INTEGER", json_array_length},
    {"JSON_CONCAT(STRING, STRING...) STRING", json_concat},
    {"JSON_ITEMS(STRING) ARRAY<STRING>", json_items},
    {"JSON_KEYS(STRING) ARRAY<STRING>", json_keys},
    {"JSON_RECORDS(STRING) MAP<STRING,STRING>", json_records},
    {"TO_JSON_STRING(T) STRING", to_json_string, Evaluation::takes_nulls},
});

}  // namespace

ScalarFunctions json_functions() { return json_table; }

}  // namespace highwater::sql
