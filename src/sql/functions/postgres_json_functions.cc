// PostgreSQL's functions that read and build json and jsonb. Some are only called by operators, or by the rewriting of
// aggregates and of functions that return rows (sql/plan/json_spellings.cc).
#include <algorithm>
#include <array>

#include "sql/functions/scalar.h"
#include "sql/types/database_type.h"
#include "sql/types/postgres_json.h"

namespace highwater::sql {
namespace {

using JsonPart = std::optional<std::string_view>;

JsonPart element_of_json(std::string_view json, std::int64_t index) {
  if (json_kind(json) != Json::Kind::array) return std::nullopt;
  const std::vector<JsonEntry> entries = json_entries(json);
  const auto at = static_cast<std::size_t>(index + (index < 0 ? std::ssize(entries) : 0));
  return at < entries.size() ? JsonPart(entries[at].value) : std::nullopt;
}

JsonPart member_of_json(std::string_view json, std::string_view key) {
  JsonPart last;
  if (json_kind(json) != Json::Kind::object) return last;
  for (const JsonEntry& entry : json_entries(json))
    if (entry.key == key) last = entry.value;
  return last;
}

// The signature tells `->` from `->>`.
Value part_as_result(JsonPart part, const Type& result) {
  if (!part) return {};
  return is_json_text(result) ? Value::string(*part) : json_as_text(*part);
}

Value get_member(const Call& call) {
  return part_as_result(member_of_json(call.text(0), call.text(1)), call.match.result);
}

Value get_element(const Call& call) {
  // A scalar jsonb is an array with one element.
  const bool is_itself = is_jsonb(call.match.types[0]) && json_kind(call.text(0)) < Json::Kind::array &&
                         (call.integer(1) == 0 || call.integer(1) == -1);
  return part_as_result(is_itself ? call.text(0) : element_of_json(call.text(0), call.integer(1)), call.match.result);
}

Value follow_json_path(const Call& call, std::span<const Value> path) {
  JsonPart part = json_trimmed(call.text(0));
  for (const Value& step : path) {
    if (!part || step.is_null()) return {};
    const std::optional<std::int32_t> index = json_path_index(step.as_string());
    part = index && json_kind(*part) == Json::Kind::array ? element_of_json(*part, *index)
                                                          : member_of_json(*part, step.as_string());
  }
  return part_as_result(part, call.match.result);
}

Value get_path(const Call& call) { return follow_json_path(call, call[1].items()); }
Value extract_path(const Call& call) { return follow_json_path(call, call.args.subspan(1)); }

Value json_type_name(const Call& call) {
  constexpr std::array names{"null", "boolean", "number", "string", "array", "object"};
  return Value::string(names.at(static_cast<std::size_t>(json_kind(call.text(0)))));
}

enum class EntryPart : std::uint8_t { element, key, value };

template <EntryPart part>
Value list_entries(const Call& call) {
  if (json_kind(call.text(0)) != (part == EntryPart::element ? Json::Kind::array : Json::Kind::object))
    return call.fail(part == EntryPart::element ? "The JSON value is not an array" : "The JSON value is not an object");
  std::vector<Value> items;
  for (const JsonEntry& entry : json_entries(call.text(0)))
    items.push_back(part == EntryPart::key ? Value::string(entry.key)
                                           : part_as_result(entry.value, call.match.result.element()));
  return Value::array(std::move(items));
}

Value count_elements(const Call& call) {
  if (json_kind(call.text(0)) != Json::Kind::array) return call.fail("The JSON value is not an array");
  return Value::int32(static_cast<std::int32_t>(json_entries(call.text(0)).size()));
}

Value built_json(const Call& call, const std::string& text) {
  if (!is_jsonb(call.match.result)) return Value::string(text);
  const Result<Json> json = parse_json(text);
  if (!json) return call.fail(json.error().text);
  const Result<std::string> jsonb = jsonb_text(*json);
  return jsonb ? Value::string(*jsonb) : call.fail(jsonb.error().text);
}

Value convert_to_json(const Call& call) {
  std::string text;
  append_json_value(text, call[0], call.match.types[0], call.match.zone);
  return built_json(call, text);
}

// The values have the types in turn.
Value build_array(const Call& call, std::span<const Value> values, std::span<const Type> types, bool breaks_lines) {
  std::string text = "[";
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (text.size() > max_result_bytes) return call.too_large();
    if (i > 0) text += breaks_lines && !values[i].is_null() ? ", \n " : ", ";
    append_json_value(text, values[i], types[i % types.size()], call.match.zone);
  }
  return built_json(call, text + ']');
}

Value build_object(const Call& call, std::span<const Value> values, std::span<const Type> types,
                   std::string_view padding) {
  if (values.size() % 2 != 0) return call.fail("The arguments must be pairs of a key and a value");
  std::string text = "{" + std::string(padding);
  for (std::size_t i = 0; i < values.size(); i += 2) {
    const Type& key_type = types[i % types.size()];
    if (values[i].is_null()) return call.fail("A key cannot be NULL");
    if (is_json_text(key_type) || serde::is_container(values[i].type())) return call.fail("A key must be a scalar");
    if (text.size() > max_result_bytes) return call.too_large();
    std::string key;
    append_json_value(key, values[i], key_type, call.match.zone);
    text.append(i > 0 ? ", " : "").append(key.starts_with('"') ? key : '"' + key + '"').append(" : ");
    append_json_value(text, values[i + 1], types[(i + 1) % types.size()], call.match.zone);
  }
  return built_json(call, text.append(padding) + '}');
}

Value array_of_arguments(const Call& call) { return build_array(call, call.args, call.match.types, false); }
Value object_of_arguments(const Call& call) { return build_object(call, call.args, call.match.types, ""); }

Value array_of_rows(const Call& call) {
  const Type& element = call.match.types[0].element();
  return build_array(call, call[0].items(), {&element, 1},
                     element.is(TypeKind::array) || element.is(TypeKind::structure));
}

Value object_of_rows(const Call& call) {
  const std::span<const Type::Field> fields = call.match.types[0].element().fields();
  if (fields.size() != 2) return call.fail("Each row must have a key and a value");
  std::vector<Value> values;
  for (const Value& pair : call[0].items()) values.insert(values.end(), pair.items().begin(), pair.items().end());
  return build_object(call, values, std::array{fields[0].type, fields[1].type}, " ");
}

// JSON stands for either type, so the result has that of the first argument.
SqlResult<void> keep_json_type(SignatureMatch& match, std::span<const Argument> arguments) {
  if (!is_jsonb(arguments[0].type)) return {};
  match.types[0] = jsonb_type();
  if (is_json_text(match.result.is(TypeKind::array) ? match.result.element() : match.result))
    match.result = match.result.with_database_type(jsonb_type().database_type());
  return {};
}

constexpr ScalarFunction of_either_json(std::string_view signature, Value (*body)(const Call&)) {
  return {signature, body, Evaluation::strict, keep_json_type};
}

constexpr auto postgres_json_table = std::to_array<ScalarFunction>({
    {"ARRAY_TO_JSON(ARRAY<T>) JSON", convert_to_json},
    {"JSONB_BUILD_ARRAY(ANY...) JSONB", array_of_arguments, Evaluation::takes_nulls},
    {"JSONB_BUILD_OBJECT(ANY...) JSONB", object_of_arguments, Evaluation::takes_nulls},
    {"JSONB_EXTRACT_PATH(JSONB, STRING, STRING...) JSONB", extract_path},
    {"JSONB_EXTRACT_PATH_TEXT(JSONB, STRING, STRING...) STRING", extract_path},
    {"JSONB_TYPEOF(JSONB) STRING", json_type_name},
    {"JSON_BUILD_ARRAY(ANY...) JSON", array_of_arguments, Evaluation::takes_nulls},
    {"JSON_BUILD_OBJECT(ANY...) JSON", object_of_arguments, Evaluation::takes_nulls},
    {"JSON_OF_PAIRS(ARRAY<T>) JSON", object_of_rows},
    {"JSON_OF_ROWS(ARRAY<T>) JSON", array_of_rows},
    {"ROW_TO_JSON(ANY) JSON", convert_to_json},
    {"TO_JSON(ANY) JSON", convert_to_json},
    {"TO_JSONB(ANY) JSONB", convert_to_json},
    of_either_json("JSONB_ARRAY_LENGTH(JSON) INTEGER", count_elements),
    of_either_json("JSON_ELEMENT_LIST(JSON) ARRAY<JSON>", list_entries<EntryPart::element>),
    of_either_json("JSON_ELEMENT_TEXT_LIST(JSON) ARRAY<STRING>", list_entries<EntryPart::element>),
    of_either_json("JSON_EXTRACT_PATH(JSON, STRING, STRING...) JSON", extract_path),
    of_either_json("JSON_EXTRACT_PATH_TEXT(JSON, STRING, STRING...) STRING", extract_path),
    of_either_json("JSON_GET_PATH(JSON, PATH) JSON", get_path),
    of_either_json("JSON_GET_PATH_TEXT(JSON, PATH) STRING", get_path),
    of_either_json("JSON_KEY_LIST(JSON) ARRAY<STRING>", list_entries<EntryPart::key>),
    of_either_json("JSON_PART(JSON, STRING) JSON", get_member),
    of_either_json("JSON_PART(JSON, BIGINT) JSON", get_element),
    of_either_json("JSON_PART_TEXT(JSON, STRING) STRING", get_member),
    of_either_json("JSON_PART_TEXT(JSON, BIGINT) STRING", get_element),
    of_either_json("JSON_TYPEOF(JSON) STRING", json_type_name),
    of_either_json("JSON_VALUE_LIST(JSON) ARRAY<JSON>", list_entries<EntryPart::value>),
    of_either_json("JSON_VALUE_TEXT_LIST(JSON) ARRAY<STRING>", list_entries<EntryPart::value>),
});

}  // namespace

ScalarFunctions json_overrides() { return postgres_json_table; }

}  // namespace highwater::sql
