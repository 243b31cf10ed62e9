// PostgreSQL's functions that search and change a jsonb. Most are the operators @>, ?, ||, - and #-.
#include <algorithm>
#include <array>
#include <unordered_set>

#include "sql/functions/scalar.h"
#include "sql/types/postgres_json.h"

namespace highwater::sql {
namespace {

bool is_json_scalar(const Json& json) { return !json.is_array() && !json.is_object(); }

bool deeply_contains(const Json& whole, const Json& part) {
  if (whole.kind() != part.kind()) return false;
  if (whole.is_number()) return serde::Decimal::parse(whole.text()) == serde::Decimal::parse(part.text());
  const auto has_item = [&](const Json& item) {
    return std::ranges::any_of(whole.items(), [&](const Json& own) { return deeply_contains(own, item); });
  };
  const auto has_member = [&](const Json::Member& member) {
    const auto own = std::ranges::lower_bound(whole.members(), member.key, jsonb_key_precedes, &Json::Member::key);
    return own != whole.members().end() && own->key == member.key && deeply_contains(own->value, member.value);
  };
  return whole.text() == part.text() && std::ranges::all_of(part.items(), has_item) &&
         std::ranges::all_of(part.members(), has_member);
}

template <std::size_t whole_index>
Value jsonb_contains(const Call& call) {
  const Result<Json> whole = parse_json(call.text(whole_index));
  const Result<Json> part = parse_json(call.text(1 - whole_index));
  if (!whole || !part) return call.fail((whole ? part : whole).error().text);
  // Only at the top does an array contain a scalar.
  const bool is_item = whole->is_array() && is_json_scalar(*part);
  return Value::boolean(is_item ? deeply_contains(*whole, Json::array({*part})) : deeply_contains(*whole, *part));
}

using ValueSet = std::unordered_set<Value, serde::ValueHash>;

template <std::size_t whole_index>
Value array_contains_all(const Call& call) {
  const ValueSet whole(call[whole_index].items().begin(), call[whole_index].items().end());
  return Value::boolean(std::ranges::all_of(call[1 - whole_index].items(),
                                            [&](const Value& it) { return !it.is_null() && whole.contains(it); }));
}

// The keys of an object, the strings in an array, or a string itself.
ValueSet names_in_jsonb(std::string_view json) {
  const Json::Kind kind = json_kind(json);
  ValueSet names;
  if (kind == Json::Kind::string) names.insert(json_as_text(json));
  for (const JsonEntry& entry : json_entries(json)) {
    if (kind == Json::Kind::object) {
      names.insert(Value::string(entry.key));
    } else if (json_kind(entry.value) == Json::Kind::string) {
      names.insert(json_as_text(entry.value));
    }
  }
  return names;
}

Value has_name(const Call& call) { return Value::boolean(names_in_jsonb(call.text(0)).contains(call[1])); }

Value has_any_name(const Call& call) {
  const ValueSet names = names_in_jsonb(call.text(0));
  return Value::boolean(std::ranges::any_of(call[1].items(), [&](const Value& it) { return names.contains(it); }));
}

Value has_all_names(const Call& call) {
  const ValueSet names = names_in_jsonb(call.text(0));
  return Value::boolean(
      std::ranges::all_of(call[1].items(), [&](const Value& it) { return it.is_null() || names.contains(it); }));
}

// Applies `change` to the first argument.
template <Result<void> (*change)(Json&, const Call&)>
Value changed_jsonb(const Call& call) {
  Result<Json> json = parse_json(call.text(0));
  if (!json) return call.fail(json.error().text);
  if (const Result<void> done = change(*json, call); !done) return call.fail(done.error().text);
  const Result<std::string> text = jsonb_text(*json);
  return text ? Value::string(*text) : call.fail(text.error().text);
}

Result<void> concatenate_jsonb(Json& left, const Call& call) {
  HW_ASSIGN(Json right, parse_json(call.text(1)));
  if (left.is_object() && right.is_object()) {
    for (auto& [key, value] : right.members()) left.add(key, std::move(value));  // the last of equal keys counts
    return {};
  }
  if (!left.is_array()) left = Json::array({left});
  if (!right.is_array()) right = Json::array({right});
  for (Json& item : right.items()) left.push(std::move(item));
  return {};
}

template <class Test>
void erase_json_entries(Json& json, const Test& is_erased) {
  Json kept = json.is_array() ? Json::array() : Json::object();
  for (Json& item : json.items())
    if (!is_erased(nullptr, item)) kept.push(std::move(item));
  for (auto& [key, value] : json.members())
    if (!is_erased(&key, value)) kept.add(key, std::move(value));
  json = std::move(kept);
}

Result<void> delete_names(Json& json, const Call& call) {
  if (is_json_scalar(json)) return failure("Cannot delete from a scalar");
  const std::span<const Value> listed = serde::is_container(call[1].type()) ? call[1].items() : call.args.subspan(1);
  const ValueSet names(listed.begin(), listed.end());
  erase_json_entries(json, [&](const std::string* key, const Json& value) {
    return (key != nullptr || value.is_string()) && names.contains(Value::string(key != nullptr ? *key : value.text()));
  });
  return {};
}

Json* json_item_at(Json& array, std::int64_t index) {
  const auto at = static_cast<std::size_t>(index + (index < 0 ? std::ssize(array.items()) : 0));
  return at < array.size() ? &array.items()[at] : nullptr;
}

void erase_json_entry(Json& json, const Json* entry) {
  erase_json_entries(json, [&](const std::string* /*key*/, const Json& value) { return &value == entry; });
}

Result<void> delete_index(Json& json, const Call& call) {
  if (!json.is_array()) return failure("Only an array has an element with an index");
  erase_json_entry(json, json_item_at(json, call.integer(1)));
  return {};
}

// Where a path ends. The parent is null if an earlier step finds nothing.
struct PathEnd {
  Json* parent = nullptr;
  Json* entry = nullptr;
};

Result<PathEnd> find_path_end(Json& json, std::span<const Value> path) {
  if (is_json_scalar(json)) return failure("A scalar has no path");
  PathEnd end{.entry = &json};
  for (const Value& step : path) {
    if (end.entry == nullptr) return PathEnd();
    if (step.is_null()) return failure("A path cannot have NULL");
    if (is_json_scalar(*end.entry)) return PathEnd();
    const std::optional<std::int32_t> index = json_path_index(step.as_string());
    if (end.entry->is_array() && !index) return failure("A step into an array must be an integer");
    end = {end.entry, end.entry->is_array() ? json_item_at(*end.entry, *index) : end.entry->find(step.as_string())};
  }
  return end;
}

Result<void> delete_path(Json& json, const Call& call) {
  if (!is_json_scalar(json) && json.size() == 0) return {};
  HW_ASSIGN(const PathEnd end, find_path_end(json, call[1].items()));
  if (end.parent != nullptr) erase_json_entry(*end.parent, end.entry);
  return {};
}

Result<void> set_path(Json& json, const Call& call) {
  const bool creates = !call.has(3) || call[3].as_bool();
  if (!is_json_scalar(json) && json.size() == 0 && !creates) return {};
  HW_ASSIGN(const PathEnd end, find_path_end(json, call[1].items()));
  HW_ASSIGN(Json value, parse_json(call.text(2)));
  if (end.parent == nullptr || (end.entry == nullptr && !creates)) return {};
  const std::string_view last = call[1].items().back().as_string();
  if (end.entry != nullptr) {
    *end.entry = std::move(value);
  } else if (end.parent->is_object()) {
    end.parent->add(last, std::move(value));
  } else {
    end.parent->push(std::move(value));
    const std::span<Json> items = end.parent->items();
    if (json_path_index(last) < 0) std::ranges::rotate(items, items.end() - 1);
  }
  return {};
}

Result<void> strip_nulls(Json& json, const Call& call) {
  if (json.is_object())
    erase_json_entries(json, [](const std::string* /*key*/, const Json& it) { return it.is_null(); });
  for (Json& item : json.items()) HW_TRY(strip_nulls(item, call));
  for (Json::Member& member : json.members()) HW_TRY(strip_nulls(member.value, call));
  return {};
}

constexpr auto jsonb_table = std::to_array<ScalarFunction>({
    {"JSONB_CONCAT(JSONB, JSONB) JSONB", changed_jsonb<concatenate_jsonb>},
    {"JSONB_CONTAINED(JSONB, JSONB) BOOLEAN", jsonb_contains<1>},
    {"JSONB_CONTAINED(ARRAY<T>, ARRAY<T>) BOOLEAN", array_contains_all<1>},
    {"JSONB_CONTAINS(JSONB, JSONB) BOOLEAN", jsonb_contains<0>},
    {"JSONB_CONTAINS(ARRAY<T>, ARRAY<T>) BOOLEAN", array_contains_all<0>},
    {"JSONB_DELETE(JSONB, STRING) JSONB", changed_jsonb<delete_names>},
    {"JSONB_DELETE(JSONB, BIGINT) JSONB", changed_jsonb<delete_index>},
    {"JSONB_DELETE(JSONB, ARRAY<STRING>) JSONB", changed_jsonb<delete_names>},
    {"JSONB_DELETE_PATH(JSONB, PATH) JSONB", changed_jsonb<delete_path>},
    {"JSONB_EXISTS(JSONB, STRING) BOOLEAN", has_name},
    {"JSONB_EXISTS_ALL(JSONB, PATH) BOOLEAN", has_all_names},
    {"JSONB_EXISTS_ANY(JSONB, PATH) BOOLEAN", has_any_name},
    {"JSONB_SET(JSONB, PATH, JSONB, [BOOLEAN]) JSONB", changed_jsonb<set_path>},
    {"JSONB_STRIP_NULLS(JSONB) JSONB", changed_jsonb<strip_nulls>},
});

}  // namespace

ScalarFunctions jsonb_overrides() { return jsonb_table; }

}  // namespace highwater::sql
