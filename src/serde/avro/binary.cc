#include "serde/avro/binary.h"

#include "common/foundation/base/utf8.h"
#include "serde/plain/conversion.h"

namespace highwater::serde::avro {

std::unexpected<Error> output_too_large() {
  return record_error("the record would grow beyond " + std::to_string(max_output_bytes >> 20) + " MiB");
}

std::string bytes_to_text(std::string_view bytes) {
  std::string text;
  for (const char byte : bytes) append_utf8(text, static_cast<unsigned char>(byte));
  return text;
}

std::optional<std::string> text_to_bytes(std::string_view text) {
  std::string bytes;
  while (!text.empty()) {
    const auto point = first_code_point(text);
    if (!point || point->value > 0xff) return std::nullopt;
    bytes += static_cast<char>(point->value);
    text.remove_prefix(point->bytes);
  }
  return bytes;
}

std::unexpected<Error> Reader::error() const {
  switch (problem_) {
    case Problem::none:
    case Problem::truncated:
      break;
    case Problem::number:
      return record_error("a number is malformed or too large for its type");
    case Problem::boolean:
      return record_error("a boolean must be the byte 0 or 1");
    case Problem::length:
      return record_error("a length is negative");
    case Problem::index:
      return record_error("the index of a union branch or enum symbol is out of range");
    case Problem::depth:
      return too_deep();
    case Problem::values:
      return record_error("the record has more than " + std::to_string(max_record_values) +
                          " values, or declares too many values for its size in bytes");
  }
  return record_error("the record ends too early");
}

std::size_t Reader::read_block() {
  const std::int64_t count = read_long();
  // A negative count is followed by the block's size in bytes.
  if (count < 0 && read_long() < 0) fail(Problem::length);
  const std::size_t items = count < 0 ? 0 - static_cast<std::size_t>(count) : static_cast<std::size_t>(count);
  return spend(items) ? items : 0;
}

Value Reader::read_decimal(const Node& type, std::string_view bytes) {
  const auto number = Decimal::from_bytes(bytes, type.scalar.scale());
  if (!number) fail(Problem::number);
  return number ? Value::decimal(*number) : Value();
}

Value Reader::read_scalar(const Node& type) {
  switch (type.kind) {
    case Kind::boolean:
      return Value::boolean(read_boolean());
    case Kind::int32: {
      const std::int64_t number = read_int();
      const bool is_valid = type.value_type > Type::int16 || fits(type.value_type, number);
      return Value::integer(type.value_type, is_valid ? number : fail(Problem::number));
    }
    case Kind::int64:
      return Value::integer(type.value_type, read_long());
    case Kind::float32:
      return Value::float32(read_float<float>());
    case Kind::float64:
      return Value::float64(read_float<double>());
    case Kind::string:
      return text_value(read_bytes());
    case Kind::bytes:
    case Kind::fixed: {
      const std::string_view bytes = type.kind == Kind::fixed ? read_fixed(type.size) : read_bytes();
      return type.value_type == Type::decimal ? read_decimal(type, bytes) : Value::bytes(bytes);
    }
    case Kind::enumeration: {
      const std::size_t index = read_index(type.symbols.size());
      // A long symbol counts as the values that would take its memory.
      return !failed() && spend(type.symbols[index].size() / sizeof(Value)) ? Value::string(type.symbols[index])
                                                                            : Value();
    }
    case Kind::null:
    case Kind::record:
    case Kind::array:
    case Kind::map:
    case Kind::union_of:
      break;
  }
  return {};
}

void Reader::skip(const Node& type, std::size_t depth) {
  switch (type.kind) {
    case Kind::null:
      return;
    case Kind::int32:
    case Kind::int64:
    case Kind::enumeration:
      return (void)read_long();
    case Kind::boolean:
      return (void)read_fixed(1);
    case Kind::float32:
      return (void)read_fixed(sizeof(float));
    case Kind::float64:
      return (void)read_fixed(sizeof(double));
    case Kind::fixed:
      return (void)read_fixed(type.size);
    case Kind::bytes:
    case Kind::string:
      return (void)read_bytes();
    case Kind::union_of:
      if (const std::size_t index = read_index(type.branches.size()); !failed()) skip(*type.branches[index], depth);
      return;
    case Kind::record:
      if (!enter(depth, type.fields.size())) return;
      for (const RecordField& field : type.fields) skip(*field.type, depth + 1);
      return;
    case Kind::array:
    case Kind::map:
      for (std::size_t left = enter(depth) ? read_block() : 0; left > 0 && !failed();) {
        if (type.kind == Kind::map) read_bytes();
        skip(*type.item, depth + 1);
        if (--left == 0) left = read_block();
      }
      return;
  }
}

}  // namespace highwater::serde::avro
