#include "sql/types/sort_keys.h"

#include <fmt/core.h>

#include <bit>
#include <cmath>

#include "common/foundation/base/utf8.h"
#include "sql/types/address.h"
#include "sql/types/database_type.h"
#include "sql/types/postgres_json.h"

namespace highwater::sql {
namespace {

// The sign, the position of the point, and the digits. For a negative number, the last two are complemented.
void append_number_key(std::string& out, const serde::Decimal& number) {
  out += static_cast<char>('1' + number.sign());
  if (number.sign() == 0) return;
  std::string digits = number.abs().to_string();
  std::erase(digits, '.');
  digits.erase(0, digits.find_first_not_of('0')).erase(digits.find_last_not_of('0') + 1);
  digits.insert(0, fmt::format("{:05}", 50'000 + number.precision() - number.scale()));
  for (const char digit : digits) out += number.sign() < 0 ? static_cast<char>('0' + '9' - digit) : digit;
  out += number.sign() < 0 ? '~' : '!';
}

// No key is the start of another.
void append_scalar_key(std::string& out, const Value& value) {
  constexpr std::uint64_t sign = std::uint64_t{1} << 63U;
  if (value.type() == serde::Type::decimal) return append_number_key(out, value.as_decimal());
  if (value.type() == serde::Type::string || value.type() == serde::Type::bytes) {
    const unsigned offset = value.type() == serde::Type::bytes ? 0x80 : 0;  // as in compare_values()
    for (const char byte : value.as_string())
      for (const unsigned shift : {4U, 0U})
        out += "0123456789abcdef"[(static_cast<unsigned char>(byte) ^ offset) >> shift & 15U];
    out += '!';
  } else if (serde::is_float(value.type())) {
    const auto bits = std::isnan(value.as_double()) ? sign - 1 : std::bit_cast<std::uint64_t>(value.as_double() + 0.0);
    out += fmt::format("{:016x}", bits < sign ? bits + sign : ~bits);
  } else {
    out += fmt::format("{:016x}", static_cast<std::uint64_t>(value.as_int()) ^ sign);
  }
}

void append_json_key(std::string& out, const Json& json, const std::optional<Collator>& collator) {
  const auto append_text = [&](std::string_view text) {
    if (collator) return append_scalar_key(out, collator->key_of(Value::string(text)));
    out.append(text) += '\0';
  };
  if (json.is_null()) {
    out += 'a';
  } else if (json.is_string()) {
    out += 'b';
    append_text(json.text());
  } else if (json.is_number()) {
    append_number_key(out += 'c', serde::Decimal::parse(json.text()).value_or(serde::Decimal()));
  } else if (json.is_bool()) {
    out += json.as_bool() == true ? "d1" : "d0";
  } else {
    out += fmt::format("{}{:08x}", json.is_array() ? 'e' : 'f', json.size());
  }
  for (const Json& item : json.items()) append_json_key(out, item, collator);
  for (const auto& [key, value] : json.members()) {
    append_text(key);
    append_json_key(out, value, collator);
  }
}

}  // namespace

// A label may have commas itself, which only MySQL's source escapes. Its list begins with an empty label for invalid
// values, so a later one is the declared one.
Result<std::string> enum_sort_key(std::string_view label, std::string_view labels) {
  std::string written;
  for (const char letter : label) written.append(letter == ',' && labels.contains("\\,") ? 1 : 0, '\\') += letter;
  const auto separates = [&](std::size_t at) { return labels[at] == ',' && !labels.substr(0, at).ends_with('\\'); };
  std::optional<std::size_t> found;
  for (std::size_t at = labels.find(written); at != std::string_view::npos; at = labels.find(written, at + 1)) {
    const std::size_t end = at + written.size();
    if ((at > 0 && !separates(at - 1)) || (end < labels.size() && !separates(end))) continue;
    if (found && !label.empty())
      return failure(fmt::format("'{}' cannot be ordered, because another label of its enum has it beside a comma",
                                 printable(label.substr(0, 80))));
    found = at;
  }
  if (found) return fmt::format("{:08x}", *found);
  return failure(
      fmt::format("'{}' cannot be ordered, because the table does not have that label of its enum. If ALTER TYPE has "
                  "just added it, try again in some seconds",
                  printable(label.substr(0, 80))));
}

Result<std::string> json_sort_key(std::string_view text, const Type& type, const std::optional<Collator>& collator) {
  // PostgreSQL stores a scalar as an array with one element, and compares the lengths first.
  if (text == "[]") return "0";
  HW_ASSIGN(const Json json, parse_json(text));
  if (!is_jsonb(type)) {
    HW_ASSIGN(const std::string jsonb, jsonb_text(json));
    return json_sort_key(jsonb, jsonb_type(), collator);
  }
  std::string key;
  append_json_key(key, json, collator);
  return key;
}

// A network comes before the smaller ones in it.
Result<std::string> address_sort_key(std::string_view text) {
  const std::optional<NetworkAddress> address = NetworkAddress::parse(text);
  if (!address) return failure(fmt::format("'{}' is not an address", printable(text.substr(0, 80))));
  return (address->bytes.size() == 4 ? "4" : "6") + address->bits().insert(address->prefix_bits, "!");
}

std::string array_sort_key(std::span<const Value> elements) {
  std::string key;
  for (const Value& element : elements) {
    key += element.is_null() ? '2' : '1';
    if (!element.is_null()) append_scalar_key(key, element);
  }
  return key;
}

}  // namespace highwater::sql
