#include "toolkit/decoders/raw_protobuf.h"

#include <fmt/core.h>
#include <highwater/serde/codec.h>

#include <bit>
#include <cmath>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/foundation/base/utf8.h"
#include "serde/protobuf/stable_order.h"
#include "serde/protobuf/wire.h"

namespace highwater::decoding {
namespace {

using serde::Value;
using serde::protobuf::WireField;
using serde::protobuf::WireType;

constexpr std::size_t message_fields_max = 1'000'000;
constexpr std::size_t message_depth_max = 32;

std::optional<std::vector<WireField>> read_fields(std::string_view bytes) {
  std::vector<WireField> fields;
  while (!bytes.empty())
    if (fields.size() == message_fields_max || !serde::protobuf::read_field(bytes, fields.emplace_back()))
      return std::nullopt;
  return fields;
}

Value number_of(const WireField& field) {
  const auto is_everyday = [](double number) { return std::abs(number) >= 1e-9 && std::abs(number) < 1e15; };
  if (field.type == WireType::fixed32) {
    const auto bits = static_cast<std::uint32_t>(field.bits);
    const auto number = std::bit_cast<float>(bits);
    return is_everyday(number) ? Value::float32(number) : Value::int32(static_cast<std::int32_t>(bits));
  }
  const auto number = std::bit_cast<double>(field.bits);
  if (field.type == WireType::fixed64 && is_everyday(number)) return Value::float64(number);
  return Value::int64(static_cast<std::int64_t>(field.bits));
}

void print_message(std::vector<WireField> fields, std::size_t depth, std::string& out);

void print_field(const WireField& field, std::size_t depth, std::string& out) {
  if (field.type != WireType::delimited && field.type != WireType::group)
    return serde::append_json(out, number_of(field));
  // The tag of a delimited field 1 is a line feed, with which text rarely begins.
  const bool is_text = field.type == WireType::delimited && is_readable_text(field.bytes);
  const bool may_be_message = depth < message_depth_max && (!is_text || field.bytes.starts_with('\n'));
  if (auto fields = may_be_message ? read_fields(field.bytes) : std::nullopt)
    return print_message(std::move(*fields), depth + 1, out);
  serde::append_json(out, is_text ? Value::string(field.bytes) : Value::bytes(field.bytes));
}

void print_message(std::vector<WireField> fields, std::size_t depth, std::string& out) {
  serde::protobuf::sort_stably(fields, &WireField::number);
  out += '{';
  for (std::size_t i = 0; i < fields.size(); ++i) {
    const bool is_first = i == 0 || fields[i - 1].number != fields[i].number;
    const bool is_last = i + 1 == fields.size() || fields[i + 1].number != fields[i].number;
    if (i > 0) out += ',';
    if (is_first) out += fmt::format("\"{}\":{}", fields[i].number, is_last ? "" : "[");
    print_field(fields[i], depth, out);
    if (is_last && !is_first) out += ']';
  }
  out += '}';
}

// A zero byte, which is no tag; the schema id; the number of message indexes, and the indexes.
bool skip_confluent_prefix(std::string_view& bytes) {
  if (bytes.size() <= 5 || bytes[0] != '\0') return true;
  bytes.remove_prefix(5);
  std::uint64_t count = 0, index = 0;
  if (!serde::protobuf::read_varint(bytes, count)) return false;
  for (count /= 2; count > 0; --count)
    if (!serde::protobuf::read_varint(bytes, index)) return false;
  return true;
}

}  // namespace

Result<std::string> raw_protobuf_json(std::string_view bytes) {
  auto fields = skip_confluent_prefix(bytes) ? read_fields(bytes) : std::nullopt;
  if (!fields) return failure("a field is malformed or truncated");
  std::string json;
  print_message(std::move(*fields), 0, json);
  return json;
}

bool looks_like_protobuf(std::string_view bytes) {
  constexpr std::uint32_t first_number_max = 7, number_max = 2047;
  WireField field;
  for (std::uint32_t previous = 0; !bytes.empty(); previous = field.number) {
    if (!serde::protobuf::read_field(bytes, field) || field.type == WireType::group) return false;
    if (field.number < previous || field.number > (previous == 0 ? first_number_max : number_max)) return false;
  }
  return field.number != 0;
}

bool is_readable_text(std::string_view bytes) {
  unsigned controls = 0, high_bits = 0;  // no early exit, so that the loop is vectorized
  for (const char c : bytes) {
    const auto byte = static_cast<std::uint8_t>(c);
    controls |= byte < ' ' && byte != '\t' && byte != '\n' && byte != '\r' ? 1U : 0U;
    high_bits |= byte & 0x80U;
  }
  return controls == 0 && (high_bits == 0 || is_utf8(bytes));
}

}  // namespace highwater::decoding
