#include "connect/api/value_text.h"

#include <highwater/serde/codec.h>

#include <cctype>

#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "connect/api/config.h"
#include "serde/datetime/calendar.h"
#include "serde/datetime/date_pattern.h"

namespace highwater::connect {
namespace {

void append_plain_scalar(std::string& out, const Value& value) {
  const Type type = value.type();
  if (type == Type::float32) return serde::append_float(out, static_cast<float>(value.as_double()));
  if (type == Type::float64) return serde::append_double(out, value.as_double());
  out += type == Type::decimal ? value.as_decimal().to_java_string() : serde::to_json(value);
}

const Schema& item_schema(const Schema& container, std::size_t index) {
  return container.type() == Type::map && index % 2 == 0 ? container.key() : container.value();
}

void append_java_struct(std::string& out, const Value& value, const Schema& schema) {
  out += "Struct{";
  const char* separator = "";
  for (std::size_t i = 0; i < value.size() && i < schema.fields().size(); ++i) {
    if (value[i].is_null()) continue;
    out.append(std::exchange(separator, ",")).append(schema.fields()[i].name) += '=';
    append_java_text(out, value[i], schema.fields()[i].schema);
  }
  out += '}';
}

// Apache chooses the form by the number, not by the type. It would drop the date of anything before 1970.
std::string time_literal(std::int64_t ms) {
  const std::string text = datetime::format_iso_timestamp(ms) + "Z";
  if (ms >= 0 && ms < datetime::ms_per_day) return text.substr(text.find('T') + 1);
  return ms % datetime::ms_per_day == 0 ? text.substr(0, text.find('T')) : text;
}

std::string quoted_literal(std::string_view text) {
  return '"' + replace_all(replace_all(text, "\\", "\\\\"), "\"", "\\\"") + '"';
}

std::string nested_literal(const Value& value, const Schema& schema) {
  const std::string text = literal_text(value, schema);
  return value.type() == Type::string || value.type() == Type::bytes ? quoted_literal(text) : text;
}

std::string container_literal(const Value& value, const Schema& schema) {
  std::string out = value.type() == Type::array ? "[" : "{";
  for (std::size_t i = 0; i < value.items().size(); ++i) {
    if (i > 0) out += value.type() == Type::map && i % 2 == 1 ? ':' : ',';
    if (i < schema.fields().size()) {
      const auto& [name, field] = schema.fields()[i];
      out += quoted_literal(name) + ':' + nested_literal(value[i].is_null() ? field.default_value() : value[i], field);
    } else {
      out += nested_literal(value[i], item_schema(schema, i));
    }
  }
  return out + (value.type() == Type::array ? ']' : '}');
}

}  // namespace

std::int64_t epoch_milliseconds(const Value& value) {
  return value.type() == Type::date ? static_cast<std::int32_t>(value.as_int()) * datetime::ms_per_day : value.as_int();
}

void append_java_text(std::string& out, const Value& value, const Schema& schema) {
  const Type type = value.type();
  if (type == Type::string || type == Type::bytes) {
    out += value.as_string();
  } else if (is_temporal(type)) {
    static const auto pattern = datetime::DatePattern::compile("EEE MMM dd HH:mm:ss 'UTC' yyyy");
    out += pattern->format(epoch_milliseconds(value));
  } else if (type == Type::structure) {
    append_java_struct(out, value, schema);
  } else if (is_container(type)) {
    out += type == Type::map ? '{' : '[';
    for (std::size_t i = 0; i < value.items().size(); ++i) {
      if (i > 0) out += type == Type::map && i % 2 == 1 ? "=" : ", ";
      append_java_text(out, value[i], item_schema(schema, i));
    }
    out += type == Type::map ? '}' : ']';
  } else {
    append_plain_scalar(out, value);
  }
}

std::string literal_text(const Value& value, const Schema& schema) {
  if (value.type() == Type::bytes) return crypto::encode_base64(value.as_string());
  if (is_temporal(value.type())) return time_literal(epoch_milliseconds(value));
  if (is_container(value.type())) return container_literal(value, schema);
  std::string out;
  append_java_text(out, value, schema);
  return out;
}

std::string avro_full_name(std::string_view name) {
  std::string adjusted;
  for (const char letter : name) {
    const auto byte = static_cast<unsigned char>(letter);
    if ((byte & 0xc0) == 0x80) continue;  // one underscore for a whole character
    if (std::isdigit(byte) != 0 && (adjusted.empty() || adjusted.ends_with('.'))) adjusted += '_';
    adjusted += std::isalnum(byte) != 0 || letter == '.' ? letter : '_';
  }
  return adjusted;
}

TypedValue parse_literal(std::string_view text) {
  if (const auto number = whole_number<std::int64_t>(text)) return {Type::int64, Value::int64(*number)};
  if (!text.starts_with('"'))
    if (auto value = serde::json_decoder({}, {.fractions_as_double = true})->decode(text))
      return {{}, std::move(*value)};
  return {Type::string, Value::string(text)};
}

}  // namespace highwater::connect
