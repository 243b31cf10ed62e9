#include "sql/types/sort_keys.h"

#include <fmt/core.h>

#include "common/foundation/base/utf8.h"
#include "sql/types/postgres_json.h"

namespace highwater::sql {
namespace {

constexpr char sort_key_end = '\1';  // JSON has it only as an escape

// A label may have commas itself.
Result<std::string> enum_sort_key(std::string_view label, std::string_view labels) {
  for (std::size_t at = labels.find(label); at != std::string_view::npos; at = labels.find(label, at + 1)) {
    const std::size_t end = at + label.size();
    if ((at == 0 || labels[at - 1] == ',') && (end == labels.size() || labels[end] == ','))
      return fmt::format("{:08x}", at);
  }
  return failure(fmt::format("'{}' cannot be ordered, because no change event has shown that label of its enum yet",
                             printable(label.substr(0, 80))));
}

Result<std::string> json_sort_key(std::string_view text, const Type& type) {
  if (is_jsonb(type)) return jsonb_order_key(text);
  HW_ASSIGN(const Json json, parse_json(text));
  HW_ASSIGN(const std::string jsonb, jsonb_text(json));
  return jsonb_order_key(jsonb);
}

}  // namespace

Result<Value> sort_key_of(const Value& value, const Type& type) {
  if (value.is_null()) return value;
  HW_ASSIGN(const std::string key, is_enum(type) ? enum_sort_key(value.as_string(), type.database_type().labels)
                                                 : json_sort_key(value.as_string(), type));
  return Value::string(key);
}

Result<Value> with_sort_key(const Value& value, const Type& type) {
  HW_ASSIGN(const Value key, sort_key_of(value, type));
  return key.is_null() ? key : Value::string(fmt::format("{}{}{}", key.as_string(), sort_key_end, value.as_string()));
}

Value without_sort_key(const Value& keyed) {
  if (keyed.is_null()) return keyed;
  return Value::string(keyed.as_string().substr(keyed.as_string().rfind(sort_key_end) + 1));
}

}  // namespace highwater::sql
