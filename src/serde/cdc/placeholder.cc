#include "serde/cdc/placeholder.h"

#include <fmt/core.h>
#include <openssl/err.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <vector>

#include "common/foundation/crypto/base64.h"
#include "common/foundation/json/json.h"

namespace highwater::cdc {
namespace {

Value number_of(const Schema& schema, int number) {
  if (schema.type() == Type::float32) return Value::float32(static_cast<float>(number));
  if (schema.type() == Type::float64) return Value::float64(number);
  if (schema.type() == Type::decimal) return Value::decimal(serde::Decimal(number, schema.scale()));
  return Value::integer(schema.type(), number);
}

bool is_uuid_array(const Schema& schema) {
  return schema.type() == Type::array && schema.element().type() == Type::string &&
         schema.element().name() == "io.debezium.data.Uuid";
}

// As Java's UUID.nameUUIDFromBytes(). The name itself where OpenSSL has no MD5.
std::string name_uuid(std::string_view name) {
  std::array<unsigned char, 16> digest{};
  if (EVP_Digest(name.data(), name.size(), digest.data(), nullptr, EVP_md5(), nullptr) != 1) {
    ERR_clear_error();
    return std::string(name);
  }
  digest[6] = static_cast<unsigned char>((digest[6] & 0x0f) | 0x30);
  digest[8] = static_cast<unsigned char>((digest[8] & 0x3f) | 0x80);
  std::string text;
  for (std::size_t i = 0; i < digest.size(); ++i)
    text += fmt::format("{}{:02x}", i == 4 || i == 6 || i == 8 || i == 10 ? "-" : "", digest[i]);
  return text;
}

Value unavailable_array(const Schema& element, std::string_view placeholder) {
  const Type type = element.type();
  if (type == Type::string || type == Type::bytes || serde::is_container(type))
    return Value::array({unavailable_value(element, placeholder)});
  std::vector<Value> items;
  for (const char letter : placeholder) {
    if (type != Type::boolean) items.push_back(number_of(element, static_cast<signed char>(letter)));
    for (int bit = 7; type == Type::boolean && bit >= 0; --bit)
      items.push_back(Value::boolean((letter >> bit & 1) != 0));
  }
  return Value::array(std::move(items));
}

Value unavailable_struct(const Schema& schema, std::string_view placeholder) {
  std::vector<Value> fields;
  for (const serde::Field& field : schema.fields()) {
    const Type type = field.schema.type();
    const bool is_count = serde::is_number(type) || serde::is_temporal(type) || type == Type::boolean;
    fields.push_back(is_count ? number_of(field.schema, 0) : unavailable_value(field.schema, placeholder));
  }
  return Value::structure(std::move(fields));
}

}  // namespace

Value unavailable_value(const Schema& schema, std::string_view placeholder) {
  const Type type = schema.type();
  if (type == Type::string) return Value::string(placeholder);
  if (type == Type::bytes) return Value::bytes(placeholder);
  if (is_uuid_array(schema)) return Value::array({Value::string(name_uuid(placeholder))});
  if (type == Type::array) return unavailable_array(schema.element(), placeholder);
  if (type == Type::structure) return unavailable_struct(schema, placeholder);
  if (type == Type::map) {
    const bool has_numbers = serde::is_integer(schema.key().type());
    return Value::map({has_numbers ? number_of(schema.key(), 0) : unavailable_value(schema.key(), placeholder),
                       unavailable_value(schema.value(), placeholder)});
  }
  if (type == Type::decimal) {
    const auto number = serde::Decimal::from_bytes(placeholder, schema.scale());
    return number ? Value::decimal(*number) : Value();
  }
  if (type != Type::float64) return {};
  std::uint64_t bits = 0;
  for (std::size_t i = 0; i < sizeof(bits); ++i)
    bits = bits << 8 | (i < placeholder.size() ? static_cast<unsigned char>(placeholder[i]) : 0U);
  return Value::float64(std::bit_cast<double>(bits));
}

Value unavailable_hstore(std::string_view placeholder) {
  Json object = Json::object();
  object.add(std::string(placeholder), std::string(placeholder));
  return Value::string(object.dump());
}

std::vector<Value> unavailable_forms(const Schema& schema, std::string_view placeholder) {
  std::vector<Value> forms{unavailable_value(schema, placeholder)};
  if (forms.front().is_null()) return {};
  if (schema.type() == Type::string) forms.push_back(unavailable_hstore(placeholder));
  if (is_uuid_array(schema)) forms.push_back(Value::array({Value::string(placeholder)}));
  return forms;
}

Placeholders::Placeholders(const std::string& text) : text_(text) {
  const Value encoded = Value::string(crypto::encode_base64(text));
  const Value zero = Value::int64(0);
  untyped_ = {encoded, Value::array({encoded}), unavailable_hstore(text),
              Value::map({Value::string("wkb"), encoded, Value::string("srid"), zero}),
              Value::map({Value::string("scale"), zero, Value::string("value"), encoded})};
  const Schema uuids = Schema::array(Schema(Type::string).with_name("io.debezium.data.Uuid"));
  for (const Schema& schema :
       {Schema(Type::string), Schema(Type::float64), Schema::array(Type::string), Schema::array(Type::int64),
        Schema::array(Type::float64), Schema::array(Type::boolean), Schema::map(Type::string, Type::string), uuids})
    untyped_.push_back(unavailable_value(schema, text));
}

std::vector<std::size_t> Placeholders::find(const TypedValue& row) {
  std::vector<std::size_t> found;
  if (text_.empty() || !has_members(row.value, row.schema)) return found;
  const bool is_typed = row.value.type() == Type::structure;
  if (is_typed && row.schema != schema_) {
    schema_ = row.schema;
    typed_.clear();
    for (const serde::Field& field : schema_.fields()) typed_.push_back(unavailable_forms(field.schema, text_));
  }
  for (std::size_t index = 0; index < row.value.size(); ++index) {
    if (is_typed ? std::ranges::count(typed_[index], row.value[index]) > 0
                 : std::ranges::count(untyped_, row.value.value(index)) > 0)
      found.push_back(index);
  }
  return found;
}

}  // namespace highwater::cdc
