#include "serde/avro/readable_json.h"

#include <fmt/core.h>

#include <array>
#include <charconv>
#include <cstring>
#include <set>
#include <utility>

#include "serde/avro/binary.h"
#include "serde/plain/iso_time.h"

namespace highwater::serde::avro {
namespace {

std::string uuid_json(std::string_view bytes) {
  std::string json = "\"";
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    if (i == 4 || i == 6 || i == 8 || i == 10) json += '-';
    json += fmt::format("{:02x}", static_cast<std::uint8_t>(bytes[i]));
  }
  return json + '"';
}

std::string duration_json(std::string_view bytes) {
  std::array<std::uint32_t, 3> parts{};
  std::memcpy(parts.data(), bytes.data(), sizeof parts);
  return fmt::format(R"({{"months":{},"days":{},"milliseconds":{}}})", parts[0], parts[1], parts[2]);
}

// The unscaled value as bytes, then the scale as an int. Avro: Conversions.BigDecimalConversion.
std::optional<std::string> big_decimal_json(std::string_view bytes) {
  Reader in(bytes);
  const std::string_view unscaled = in.read_bytes();
  const auto number = Decimal::from_bytes(unscaled, static_cast<int>(in.read_int()));
  if (in.failed() || !number) return std::nullopt;
  return to_json(Value::decimal(*number));
}

std::optional<std::string> logical_json(const Value& value, const Node& type) {
  const std::string& name = type.attributes["logicalType"].text();
  if (type.temporal_type != Type::null) {
    const auto text = format_iso_time(type.temporal_type, value.as_int(), type.units_per_millisecond);
    if (!text) return std::nullopt;
    const bool is_utc = type.temporal_type == Type::timestamp && !name.starts_with("local-");
    return fmt::format("\"{}{}\"", *text, is_utc ? "Z" : "");
  }
  if (value.type() != Type::bytes) return std::nullopt;
  const std::string_view bytes = value.as_string();
  if (type.kind == Kind::bytes) return name == "big-decimal" ? big_decimal_json(bytes) : std::nullopt;
  if (name == "uuid" && bytes.size() == 16) return uuid_json(bytes);
  if (name == "duration" && bytes.size() == 12) return duration_json(bytes);
  return std::nullopt;
}

std::optional<std::string> duration_bytes(const Value& value) {
  if (value.type() != Type::map || value.size() != 3) return std::nullopt;
  std::string bytes;
  for (const char* name : {"months", "days", "milliseconds"}) {
    const Value* part = value.find(name);
    if (part == nullptr || !is_integer(part->type()) || !std::in_range<std::uint32_t>(part->as_int()))
      return std::nullopt;
    for (int shift = 0; shift < 32; shift += 8) bytes += static_cast<char>(part->as_int() >> shift);
  }
  return bytes;
}

std::optional<std::string> big_decimal_bytes(const Value& value) {
  if (!is_integer(value.type()) && value.type() != Type::decimal) return std::nullopt;
  std::string bytes;
  write_bytes(bytes, value.as_decimal().to_bytes());
  write_long(bytes, value.as_decimal().scale());
  return bytes;
}

// What the JSON of a type looks like. A double always has a fraction or an exponent.
enum class Look : std::uint8_t { unique, integer, fraction, any_number, string, record, any_object };

Look look_of(const Node& type) {
  const std::string& logical = type.attributes["logicalType"].text();
  if (type.temporal_type != Type::null) return Look::string;
  if (type.value_type == Type::decimal || type.kind == Kind::float32) return Look::any_number;
  if (type.kind == Kind::bytes && logical == "big-decimal") return Look::any_number;
  if (type.kind == Kind::map || (type.size == 12 && logical == "duration")) return Look::any_object;
  if (type.kind == Kind::record) return Look::record;
  if (type.kind == Kind::float64) return Look::fraction;
  if (is_integer(type.value_type)) return Look::integer;
  return type.value_type == Type::string || type.value_type == Type::bytes ? Look::string : Look::unique;
}

bool has_alike_branches(const Node& type) {
  std::array<int, std::to_underlying(Look::any_object) + 1> counts{};
  std::set<std::size_t> field_hashes;  // a collision only names branches that need no name
  for (const Node* branch : type.branches) {
    ++counts[std::to_underlying(look_of(*branch))];
    std::size_t hash = 0;
    for (const RecordField& field : branch->fields) hash += std::hash<std::string>()(field.name);
    if (branch->kind == Kind::record && !field_hashes.insert(hash).second) return true;
  }
  const auto [unique, integers, fractions, numbers, strings, records, objects] = counts;
  return strings > 1 || integers > 1 || (numbers > 0 && numbers + integers + fractions > 1) ||
         (objects > 0 && objects + records > 1);
}

}  // namespace

bool AlikeBranches::are_in(const Node& type) {
  if (type.value_branches() < 2) return false;
  const auto [entry, is_new] = known_.try_emplace(&type);
  if (is_new) entry->second = has_alike_branches(type);
  return entry->second;
}

std::optional<std::string> uuid_bytes(std::string_view text) {
  if (text.size() != 36) return std::nullopt;
  std::string bytes;
  for (std::size_t at = 0; at < text.size(); at += 2) {
    if ((at == 8 || at == 13 || at == 18 || at == 23) && text[at++] != '-') return std::nullopt;
    const std::string_view digits = text.substr(at, 2);
    std::uint8_t byte = 0;
    if (std::from_chars(digits.begin(), digits.end(), byte, 16).ptr != digits.end()) return std::nullopt;
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

std::optional<std::string> bytes_of_readable(const Value& value, const Node& type) {
  const std::string& name = type.attributes["logicalType"].text();
  if (type.kind == Kind::bytes) return name == "big-decimal" ? big_decimal_bytes(value) : std::nullopt;
  if (name == "uuid" && type.size == 16 && value.type() == Type::string) return uuid_bytes(value.as_string());
  return name == "duration" && type.size == 12 ? duration_bytes(value) : std::nullopt;
}

void append_readable_scalar(std::string& out, const Value& value, const Node& type) {
  if (const auto json = logical_json(value, type)) {
    out += *json;
  } else {
    append_json(out, value);
  }
}

}  // namespace highwater::serde::avro
