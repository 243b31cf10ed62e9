#include "sql/formats/internal_format.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <utility>

#include "sql/types/type.h"
#include "streams/operators/serializer.h"

namespace highwater::sql {
namespace {

using ValueType = serde::Type;

// A value's tag is the index of its type here. Tags are stored, so only append.
constexpr std::array tagged_types = {ValueType::null,    ValueType::boolean,  ValueType::int32,     ValueType::int64,
                                     ValueType::date,    ValueType::time,     ValueType::timestamp, ValueType::float64,
                                     ValueType::decimal, ValueType::string,   ValueType::bytes,     ValueType::array,
                                     ValueType::map,     ValueType::structure};

constexpr auto tag_of_type = [] {
  std::array<std::uint8_t, 256> tags{};
  for (std::size_t i = 0; i < tagged_types.size(); ++i)
    tags[std::to_underlying(tagged_types[i])] = static_cast<std::uint8_t>(i);
  return tags;
}();

constexpr auto string_tag = static_cast<char>(tag_of_type[std::to_underlying(ValueType::string)]);
constexpr auto integer_tag = static_cast<char>(tag_of_type[std::to_underlying(ValueType::int32)]);
constexpr auto bigint_tag = static_cast<char>(tag_of_type[std::to_underlying(ValueType::int64)]);

// Collects small pieces, since appending each one to a string costs more than encoding it. Its functions take the
// position in `pending_`, and return the next one.
class InternalWriter {
 public:
  explicit InternalWriter(std::string& out) : out_(out) {}

  void write(std::span<const Value> row) { flush(put_values(pending_.data(), row)); }

 private:
  static constexpr std::size_t max_head_bytes = 32;  // of a value: a tag and two numbers

  static char* put_varint(char* at, std::uint64_t number) {
    for (; number >= 0x80; number >>= 7) *at++ = static_cast<char>(number | 0x80);
    *at = static_cast<char>(number);
    return at + 1;
  }

  static char* put_signed(char* at, std::int64_t number) {
    return put_varint(at, static_cast<std::uint64_t>(number) << 1 ^ static_cast<std::uint64_t>(number >> 63));
  }

  std::size_t room(const char* at) const { return static_cast<std::size_t>(pending_.data() + pending_.size() - at); }

  char* flush(const char* at) {
    out_.append(pending_.data(), pending_.size() - room(at));
    return pending_.data();
  }

  char* put_bytes(char* at, std::string_view bytes) {
    at = put_varint(at, bytes.size());
    if (bytes.size() <= room(at)) return at + bytes.copy(at, bytes.size());
    at = flush(at);
    out_ += bytes;
    return at;
  }

  char* put_values(char* at, std::span<const Value> values) {
    at = put_varint(at, values.size());
    for (const Value& value : values) {
      if (room(at) < max_head_bytes) at = flush(at);
      const ValueType type = value.type();
      *at++ = static_cast<char>(tag_of_type[std::to_underlying(type)]);
      if (type == ValueType::string || type == ValueType::bytes) {
        at = put_bytes(at, value.as_string());
      } else if (type == ValueType::float64) {
        // Round numbers end in zeros.
        at = put_varint(at, std::byteswap(std::bit_cast<std::uint64_t>(value.as_double())));
      } else if (type == ValueType::decimal) {
        const serde::Decimal number = value.as_decimal();
        at = put_bytes(put_signed(at, number.scale()), number.to_bytes());
      } else if (serde::is_container(type)) {
        at = put_values(at, value.items());
      } else if (type != ValueType::null) {
        at = put_signed(at, value.as_int());
      }
    }
    return at;
  }

  std::string& out_;
  std::array<char, 512> pending_;
};

// After an error, everything reads as zero.
class InternalReader {
 public:
  explicit InternalReader(std::string_view bytes) : rest_(bytes), values_left_(bytes.size()) {}

  bool read(std::size_t width, Row& row) {
    const std::size_t stored = count();
    row.resize(stored);
    for (Value& item : row) {
      if (!rest_.starts_with(bigint_tag)) {
        item = value(0);
        continue;
      }
      rest_.remove_prefix(1);
      item = Value::int64(signed_varint());
    }
    if (stored < width) row.resize(width);
    return !failed_ && rest_.empty();
  }

  bool read_columns(std::span<const std::size_t> places, Row& row) {
    const std::size_t stored = count();
    std::string_view rest = rest_;  // stays in registers
    for (std::size_t i = 0; i < places.size(); ++i) {
      Value* wanted = places[i] != skipped_value ? &row[places[i]] : nullptr;
      if (i < stored && take_usual_value(rest, wanted)) continue;
      rest_ = rest;
      if (wanted != nullptr) *wanted = i < stored ? value(0) : Value();
      if (wanted == nullptr && i < stored) skip();
      rest = rest_;
    }
    return !failed_;
  }

 private:
  // Takes an integer or a short string, and returns false for anything else. `wanted` may be null.
  [[gnu::always_inline]] static bool take_usual_value(std::string_view& rest, Value* wanted) {
    if (rest.size() < 2) return false;
    if (rest[0] == string_tag) {
      const auto size = static_cast<std::uint8_t>(rest[1]);
      if (size >= 0x80 || size > rest.size() - 2) return false;
      if (wanted != nullptr) *wanted = Value::string({rest.data() + 2, size});
      rest.remove_prefix(2U + size);
      return true;
    }
    if (rest[0] != integer_tag && rest[0] != bigint_tag) return false;
    const ValueType type = rest[0] == integer_tag ? ValueType::int32 : ValueType::int64;
    std::uint64_t number = 0;
    const std::size_t size = parse_varint(rest.substr(1), number);
    if (size == 0) return false;
    if (wanted != nullptr) *wanted = Value::integer(type, with_sign(number));
    rest.remove_prefix(1 + size);
    return true;
  }

  // Returns its size, or 0 if it does not end.
  [[gnu::always_inline]] static std::size_t parse_varint(std::string_view bytes, std::uint64_t& number) {
    for (std::size_t i = 0; i < std::min<std::size_t>(bytes.size(), 10); ++i) {
      const auto byte = static_cast<std::uint8_t>(bytes[i]);
      number |= std::uint64_t{byte & 0x7FU} << (7 * i);
      if (byte < 0x80) return i + 1;
    }
    return 0;
  }

  static std::int64_t with_sign(std::uint64_t number) { return static_cast<std::int64_t>(number >> 1 ^ -(number & 1)); }

  std::size_t fail() {
    failed_ = true;
    rest_ = {};
    return 0;
  }

  [[gnu::always_inline]] std::uint64_t varint() {
    std::uint64_t number = 0;
    const std::size_t size = parse_varint(rest_, number);
    rest_.remove_prefix(size);
    return size != 0 ? number : fail();
  }

  std::int64_t signed_varint() { return with_sign(varint()); }

  std::size_t count() {
    const std::uint64_t number = varint();
    if (number > values_left_) return fail();
    values_left_ -= number;
    return number;
  }

  std::string_view bytes() {
    std::uint64_t size = varint();
    if (size > rest_.size()) size = fail();
    const std::string_view content = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return content;
  }

  Value decimal() {
    const auto scale = static_cast<int>(signed_varint());
    if (const auto number = serde::Decimal::from_bytes(bytes(), scale)) return Value::decimal(*number);
    fail();
    return {};
  }

  Value value(std::size_t depth) {
    const std::uint64_t tag = varint();
    const ValueType type = tagged_types[tag < tagged_types.size() && depth <= 2 * max_type_depth ? tag : fail()];
    if (type == ValueType::null) return {};
    if (type == ValueType::string) return Value::string(bytes());
    if (type == ValueType::bytes) return Value::bytes(bytes());
    if (type == ValueType::float64) return Value::float64(std::bit_cast<double>(std::byteswap(varint())));
    if (type == ValueType::decimal) return decimal();
    if (!serde::is_container(type)) return Value::integer(type, signed_varint());
    Value container = Value::container(type, count());
    for (Value& item : container.mutable_items()) item = value(depth + 1);
    if (type == ValueType::map && container.items().size() % 2 != 0) fail();
    return container;
  }

  void skip() {
    for (std::size_t values = 1; values > 0 && !failed_; --values) {
      const std::uint64_t tag = varint();
      const ValueType type = tagged_types[tag < tagged_types.size() ? tag : fail()];
      if (serde::is_container(type)) {
        values += count();
        continue;
      }
      if (type != ValueType::null && type != ValueType::string && type != ValueType::bytes) varint();
      if (type == ValueType::string || type == ValueType::bytes || type == ValueType::decimal) bytes();
    }
  }

  std::string_view rest_;
  std::size_t values_left_;  // each takes at least a byte
  bool failed_ = false;
};

std::unexpected<streams::Error> corrupt_row() { return bad_record("a row in a store or an internal topic is corrupt"); }

class InternalCodec final : public RowCodec {
 public:
  explicit InternalCodec(std::size_t width) : width_(width) {}

  std::unique_ptr<Codec> clone() const override { return std::make_unique<InternalCodec>(width_); }

  streams::Result<bool> encode(const void* object, std::string& out) override {
    encode_internal(row_at(object), out);
    return true;
  }

  streams::Result<bool> decode(std::string_view bytes, void* object) override {
    return decode_internal(bytes, width_, *static_cast<Row*>(object));
  }

 private:
  std::size_t width_;
};

}  // namespace

void encode_internal(const Row& row, std::string& out) { InternalWriter(out).write(row); }

streams::Result<bool> decode_internal(std::string_view bytes, std::size_t width, Row& row) {
  const bool valid = InternalReader(bytes).read(width, row) && row.size() == width;
  if (valid) return true;
  row.assign(width, {});
  return corrupt_row();
}

streams::Result<void> decode_internal_columns(std::string_view bytes, std::span<const std::size_t> places, Row& row) {
  if (InternalReader(bytes).read_columns(places, row)) return {};
  return corrupt_row();
}

CodecPtr internal_codec(std::size_t width) { return std::make_shared<InternalCodec>(width); }

streams::Format bytes_format() { return streams::raw_format(); }

}  // namespace highwater::sql
