#include "sql/types/postgres_json.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "sql/types/conversion.h"
#include "sql/types/database_type.h"
#include "sql/types/postgres_output.h"

namespace highwater::sql {
namespace {

// Up to the next comma, colon or closing bracket at this level, which is dropped.
std::string_view take_json_part(std::string_view& rest) {
  std::size_t end = 0;
  std::size_t depth = 0;
  for (bool is_quoted = false; end < rest.size(); ++end) {
    const char c = rest[end];
    if (c == '"') {
      is_quoted = !is_quoted;
    } else if (is_quoted) {
      end += c == '\\' ? 1 : 0;
    } else if (c == '[' || c == '{') {
      ++depth;
    } else if (c == ']' || c == '}') {
      if (depth-- == 0) break;
    } else if (depth == 0 && (c == ',' || c == ':')) {
      break;
    }
  }
  const std::string_view part = rest.substr(0, end);
  rest.remove_prefix(std::min(rest.size(), end + 1));
  return json_trimmed(part);
}

std::string unquoted_json(std::string_view quoted) {
  if (quoted.contains('\\')) return Json::parse(quoted).value_or(Json()).text();
  return std::string(quoted.size() < 2 ? "" : quoted.substr(1, quoted.size() - 2));
}

Result<void> append_jsonb_string(std::string& out, std::string_view text) {
  if (text.contains('\0')) return failure("A jsonb cannot hold \\u0000");
  append_json_string(out, text);
  return {};
}

Result<void> append_jsonb(std::string& out, const Json& json);

Result<void> append_jsonb_members(std::string& out, std::span<const Json::Member> members) {
  std::vector<const Json::Member*> sorted;
  for (const Json::Member& member : members) sorted.push_back(&member);
  std::ranges::sort(sorted, [](const Json::Member* left, const Json::Member* right) {
    return left->key == right->key ? left < right : jsonb_key_precedes(left->key, right->key);
  });
  const char* separator = "";
  for (std::size_t i = 0; i < sorted.size(); ++i) {
    if (i + 1 < sorted.size() && sorted[i + 1]->key == sorted[i]->key) continue;
    HW_TRY(append_jsonb_string(out += separator, sorted[i]->key));
    HW_TRY(append_jsonb(out += ": ", sorted[i]->value));
    separator = ", ";
  }
  return {};
}

Result<void> append_jsonb(std::string& out, const Json& json) {
  if (out.size() > max_json_bytes) return failure(fmt::format("The jsonb exceeds {} MiB", max_json_bytes >> 20));
  if (json.is_string()) return append_jsonb_string(out, json.text());
  if (json.is_number()) {
    const std::optional<serde::Decimal> number = serde::Decimal::parse(json.text());
    if (!number) return failure("A number in the JSON has too many digits");
    out += number->sign() == 0 && number->scale() < 0 ? "0" : number->to_string();
  } else if (json.is_array()) {
    out += '[';
    for (const Json& item : json.items()) HW_TRY(append_jsonb(out += &item == json.items().data() ? "" : ", ", item));
    out += ']';
  } else if (json.is_object()) {
    HW_TRY(append_jsonb_members(out += '{', json.members()));
    out += '}';
  } else {
    json.dump_to(out);
  }
  return {};
}

void append_json_container(std::string& out, const Value& value, const Type& type, const TimeZone& zone) {
  const bool is_map = type.is(TypeKind::map);
  out += type.is(TypeKind::array) ? '[' : '{';
  for (std::size_t i = 0; i < value.size(); ++i) {
    if (i > 0) out += ',';
    if (!type.is(TypeKind::array)) {
      append_json_string(out, is_map ? value_text(value.key(i), type.key()) : swap_case(type.fields()[i].name));
      out += ':';
    }
    append_json_value(out, is_map ? value.value(i) : value[i],
                      type.is(TypeKind::structure) ? type.fields()[i].type : type.element(), zone);
  }
  out += type.is(TypeKind::array) ? ']' : '}';
}

// ISO 8601 has a T before the time, and minutes in every offset.
void convert_to_iso_timestamp(std::string& text) {
  const std::size_t blank = text.find(' ');
  if (blank == std::string::npos) return;
  text[blank] = 'T';
  const std::size_t sign = text.find_first_of("+-", blank);
  if (sign != std::string::npos && text.find(':', sign) == std::string::npos) text.insert(sign + 3, ":00");
}

}  // namespace

std::string_view json_trimmed(std::string_view json) { return trim_controls(json); }

Json::Kind json_kind(std::string_view json) {
  json = json_trimmed(json);
  if (json.starts_with('{')) return Json::Kind::object;
  if (json.starts_with('[')) return Json::Kind::array;
  if (json.starts_with('"')) return Json::Kind::string;
  if (json == "true" || json == "false") return Json::Kind::boolean;
  return json == "null" ? Json::Kind::null : Json::Kind::number;
}

std::vector<JsonEntry> json_entries(std::string_view json) {
  const Json::Kind kind = json_kind(json);
  std::vector<JsonEntry> entries;
  if (kind != Json::Kind::array && kind != Json::Kind::object) return entries;
  for (std::string_view rest = json_trimmed(json).substr(1); !rest.empty();) {
    std::string key = kind == Json::Kind::object ? unquoted_json(take_json_part(rest)) : "";
    if (const std::string_view value = take_json_part(rest); !value.empty()) entries.push_back({std::move(key), value});
  }
  return entries;
}

Value json_as_text(std::string_view json) {
  const Json::Kind kind = json_kind(json);
  if (kind == Json::Kind::null) return {};
  return kind == Json::Kind::string ? Value::string(unquoted_json(json_trimmed(json))) : Value::string(json);
}

std::optional<std::int32_t> json_path_index(std::string_view step) {
  while (step.starts_with(' ')) step.remove_prefix(1);
  return whole_number<std::int32_t>(step.substr(step.starts_with('+') && !step.starts_with("+-") ? 1 : 0));
}

Result<Json> parse_json(std::string_view text) {
  if (text.starts_with('\xEF')) return failure("JSON cannot start with a byte order mark");
  return Json::parse(text);
}

Result<std::string> jsonb_text(const Json& json) {
  std::string out;
  HW_TRY(append_jsonb(out, json));
  return out;
}

bool jsonb_key_precedes(std::string_view left, std::string_view right) {
  return left.size() != right.size() ? left.size() < right.size() : left < right;
}

void append_json_value(std::string& out, const Value& value, const Type& type, const TimeZone& zone) {
  if (value.is_null() || type.is(TypeKind::boolean) || is_json_text(type)) {
    out += value_text(value, type);
    return;
  }
  if (is_postgres_json(type) || type.is(TypeKind::array)) return append_json_container(out, value, type, zone);
  std::string text;
  append_typed_output(text, value, type, zone);
  const DatabaseType::Kind kind = type.database_type().kind;
  if (type.is(TypeKind::timestamp) || kind == DatabaseType::Kind::precise_instant ||
      kind == DatabaseType::Kind::precise_local_time)
    convert_to_iso_timestamp(text);
  // Unlike an interval, NaN and the infinities.
  const bool is_number = type.is_numeric() && text.find_first_not_of("0123456789+-.e") == std::string::npos;
  is_number ? void(out += text) : append_json_string(out, text);
}

}  // namespace highwater::sql
