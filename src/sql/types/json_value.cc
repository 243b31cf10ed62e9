#include "sql/types/json_value.h"

#include <cmath>

#include "common/foundation/crypto/base64.h"
#include "serde/datetime/calendar.h"
#include "sql/types/conversion.h"
#include "sql/types/interval_value.h"
#include "sql/types/microseconds.h"

namespace highwater::sql {
namespace {

Result<Value> struct_from_api_json(const Json& json, const Type& type) {
  std::vector<Value> fields(type.fields().size());
  for (const auto& [name, member] : json.members()) {
    const bool is_quoted = name.size() > 2 && (name[0] == '`' || name[0] == '"') && name.back() == name[0];
    auto index = type.field_index(name);
    if (!index) index = type.field_index(is_quoted ? name.substr(1, name.size() - 2) : upper_case(name));
    if (!index) return failure("Unknown field " + name);
    auto field = from_api_json(member, type.fields()[*index].type);
    if (!field) return failure(name + ": " + field.error().text);
    fields[*index] = std::move(*field);
  }
  return Value::structure(std::move(fields));
}

Result<Value> collection_from_api_json(const Json& json, const Type& type) {
  std::vector<Value> items;
  for (const Json& element : json.items()) {
    HW_ASSIGN(items.emplace_back(), from_api_json(element, type.element()));
  }
  for (const auto& [key, member] : json.members()) {
    HW_ASSIGN(items.emplace_back(), from_api_json(key, type.key()));
    HW_ASSIGN(items.emplace_back(), from_api_json(member, type.element()));
  }
  return json.is_array() ? Value::array(std::move(items)) : Value::map(std::move(items));
}

}  // namespace

void append_api_json(std::string& out, const Value& value, const Type& type) {
  if (const auto interval = is_calendar_interval(type) && !value.is_null() ? interval_of(value) : std::nullopt) {
    append_interval(out += '"', *interval);
    out += '"';
    return;
  }
  if (value.is_null() || type.is(TypeKind::boolean) ||
      (type.is_numeric() && (!type.is(TypeKind::float64) || std::isfinite(value.as_double())))) {
    out += value_text(value, type);
    return;
  }
  if (type.is(TypeKind::string)) return append_json_string(out, value.as_string());
  if (!type.is_nested()) return append_json_string(out, value_text(value, type));
  out += type.is(TypeKind::array) ? '[' : '{';
  for (std::size_t i = 0; i < value.size(); ++i) {
    if (i > 0) out += ',';
    if (type.is(TypeKind::array)) {
      append_api_json(out, value[i], type.element());
      continue;
    }
    const bool is_map = type.is(TypeKind::map);
    append_json_string(out, is_map ? value_text(value.key(i), type.key()) : type.fields()[i].name);
    out += ':';
    append_api_json(out, is_map ? value.value(i) : value[i], is_map ? type.element() : type.fields()[i].type);
  }
  out += type.is(TypeKind::array) ? ']' : '}';
}

Result<Value> from_api_json(const Json& json, const Type& type) {
  if (json.is_null()) return Value();
  if (json.is_object() && type.is(TypeKind::structure)) return struct_from_api_json(json, type);
  if (json.is_object() || json.is_array()) {
    if (type.is(json.is_array() ? TypeKind::array : TypeKind::map)) return collection_from_api_json(json, type);
  } else if (type.is(TypeKind::bytes)) {
    if (const auto bytes = crypto::decode_base64(json.text()); bytes && json.is_string()) return Value::bytes(*bytes);
  } else if (const auto number = json.as_int(); number && type.is_temporal()) {
    if (type.has_microseconds()) {
      HW_ASSIGN(const Value time, from_api_json(json, type.kind()));
      return convert(time, type.kind(), type, Conversion::cast);
    }
    if (type.is(TypeKind::timestamp)) return Value::timestamp(*number);
    if (type.is(TypeKind::date) && *number >= INT32_MIN && *number <= INT32_MAX) return Value::date(*number);
    if (type.is(TypeKind::time) && *number >= 0 && *number < datetime::ms_per_day) return Value::time(*number);
  } else if (!type.is_nested()) {
    return convert(Value::string(json.text()), TypeKind::string, type, Conversion::implicit);
  }
  return failure("Expected a value of type " + type.text());
}

}  // namespace highwater::sql
