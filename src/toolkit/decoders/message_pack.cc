#include "toolkit/decoders/message_pack.h"

#include <fmt/core.h>
#include <highwater/serde/codec.h>

#include <bit>
#include <cstdint>
#include <optional>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/json/json.h"
#include "serde/plain/iso_time.h"

namespace highwater::decoding {
namespace {

using serde::Value;

constexpr std::int8_t timestamp_extension = -1;

std::uint64_t from_big_endian(std::string_view bytes) {
  std::uint64_t bits = 0;
  for (const char c : bytes) bits = bits << 8 | static_cast<std::uint8_t>(c);
  return bits;
}

bool is_map_marker(std::uint8_t marker) {
  return (marker >= 0x80 && marker <= 0x8f) || marker == 0xde || marker == 0xdf;
}

bool is_array_marker(std::uint8_t marker) {
  return (marker >= 0x90 && marker <= 0x9f) || marker == 0xdc || marker == 0xdd;
}

std::optional<std::string> timestamp_text(std::string_view data) {
  if (data.size() != 4 && data.size() != 8 && data.size() != 12) return std::nullopt;
  std::uint64_t seconds = from_big_endian(data), nanoseconds = 0;  // of 12 bytes, the last 8
  if (data.size() == 12) nanoseconds = from_big_endian(data.substr(0, 4));
  if (data.size() == 8) {
    nanoseconds = seconds >> 34;
    seconds &= (std::uint64_t{1} << 34) - 1;
  }
  std::int64_t milliseconds = 0;
  if (nanoseconds > 999'999'999 || __builtin_mul_overflow(static_cast<std::int64_t>(seconds), 1000, &milliseconds))
    return std::nullopt;
  return serde::format_iso_time(serde::Type::timestamp, milliseconds).transform([&](const std::string& text) {
    return fmt::format("{}.{:09}Z", text.substr(0, text.find('.')), nanoseconds);
  });
}

class MessagePackPrinter {
 public:
  explicit MessagePackPrinter(std::string_view bytes) : rest_(bytes) {}

  Result<std::string> print_all() {
    HW_TRY(print(0));
    if (!rest_.empty()) return failure("unexpected bytes follow the value");
    return std::move(out_);
  }

 private:
  Result<std::string_view> take(std::uint64_t size) {
    if (size > rest_.size()) return failure("the value is truncated");
    const std::string_view bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return bytes;
  }

  // The markers of one family differ in the width of their number: 1, 2, 4 or 8 bytes.
  Result<std::uint64_t> take_number(int width_exponent) {
    HW_ASSIGN(const std::string_view bytes, take(std::uint64_t{1} << width_exponent));
    return from_big_endian(bytes);
  }

  Result<std::string_view> take_sized(int width_exponent) {
    HW_ASSIGN(const std::uint64_t size, take_number(width_exponent));
    return take(size);
  }

  Result<void> print(std::size_t depth) {
    if (depth >= serde::max_depth) return failure(fmt::format("it has more than {} levels", serde::max_depth));
    HW_ASSIGN(const std::uint64_t first, take_number(0));
    const auto marker = static_cast<std::uint8_t>(first);
    if (is_map_marker(marker) || is_array_marker(marker)) return print_container(marker, depth);
    if ((marker >= 0xc7 && marker <= 0xc9) || (marker >= 0xd4 && marker <= 0xd8)) return print_extension(marker);
    HW_ASSIGN(const Value scalar, take_scalar(marker));
    serde::append_json(out_, scalar);
    return {};
  }

  Result<Value> take_scalar(std::uint8_t marker) {
    if (marker <= 0x7f || marker >= 0xe0) return Value::int64(std::bit_cast<std::int8_t>(marker));
    if ((marker >= 0xa0 && marker <= 0xbf) || (marker >= 0xd9 && marker <= 0xdb)) {
      HW_ASSIGN(const std::string_view text, marker <= 0xbf ? take(marker & 0x1fU) : take_sized(marker - 0xd9));
      // In the first version of the format, these markers also carried binary data.
      return is_utf8(text) ? Value::string(text) : Value::bytes(text);
    }
    if (marker >= 0xc4 && marker <= 0xc6) {
      HW_ASSIGN(const std::string_view bytes, take_sized(marker - 0xc4));
      return Value::bytes(bytes);
    }
    if (marker >= 0xca && marker <= 0xd3) return take_numeric(marker);
    if (marker == 0xc0) return Value();
    if (marker == 0xc2 || marker == 0xc3) return Value::boolean(marker == 0xc3);
    return failure(fmt::format("0x{:02x} cannot begin a key or a value", marker));
  }

  Result<Value> take_numeric(std::uint8_t marker) {
    const int width_exponent = marker & 3;
    HW_ASSIGN(const std::uint64_t bits, take_number(width_exponent));
    if (marker == 0xca) return Value::float32(std::bit_cast<float>(static_cast<std::uint32_t>(bits)));
    if (marker == 0xcb) return Value::float64(std::bit_cast<double>(bits));
    if (marker <= 0xcf) return Value::decimal(serde::Decimal::parse(std::to_string(bits)).value_or(serde::Decimal()));
    const int unused_bits = 64 - (8 << width_exponent);
    return Value::int64(static_cast<std::int64_t>(bits << unused_bits) >> unused_bits);
  }

  Result<void> print_container(std::uint8_t marker, std::size_t depth) {
    const bool is_map = is_map_marker(marker);
    std::uint64_t count = marker & 0x0fU;
    if (marker >= 0xdc) {
      HW_ASSIGN(count, take_number(1 + (marker & 1)));
    }
    out_ += is_map ? '{' : '[';
    for (std::uint64_t i = 0; i < count; ++i) {
      if (i > 0) out_ += ',';
      if (is_map) HW_TRY(print_key());
      HW_TRY(print(depth + 1));
    }
    out_ += is_map ? '}' : ']';
    return {};
  }

  Result<void> print_key() {
    HW_ASSIGN(const std::uint64_t marker, take_number(0));
    HW_ASSIGN(const Value key, take_scalar(static_cast<std::uint8_t>(marker)));
    const std::string json = serde::to_json(key);
    out_ += json.starts_with('"') ? json : '"' + json + '"';
    out_ += ':';
    return {};
  }

  Result<void> print_extension(std::uint8_t marker) {
    HW_ASSIGN(const std::uint64_t size,
              marker >= 0xd4 ? Result<std::uint64_t>(std::uint64_t{1} << (marker - 0xd4)) : take_number(marker - 0xc7));
    HW_ASSIGN(const std::string_view content, take(size + 1));
    const auto type = std::bit_cast<std::int8_t>(content[0]);
    const std::string_view data = content.substr(1);
    if (const auto time = type == timestamp_extension ? timestamp_text(data) : std::nullopt) {
      append_json_string(out_, *time);
    } else {
      out_ += fmt::format(R"({{"extension":{},"data":{}}})", int{type}, serde::to_json(Value::bytes(data)));
    }
    return {};
  }

  std::string_view rest_;
  std::string out_;
};

}  // namespace

Result<std::string> message_pack_json(std::string_view bytes) { return MessagePackPrinter(bytes).print_all(); }

bool starts_like_message_pack(std::string_view bytes) {
  if (bytes.size() < 2) return false;
  const auto marker = static_cast<std::uint8_t>(bytes[0]);
  return is_map_marker(marker) || is_array_marker(marker);
}

}  // namespace highwater::decoding
