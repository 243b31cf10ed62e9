// The byte layouts of stores and internal topics (docs/dev/formats/streams.md).
#pragma once

#include <highwater/streams/graph.h>

#include <bit>
#include <compare>
#include <cstdint>
#include <cstring>
#include <expected>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace highwater::streams {

inline constexpr std::int64_t min_time = std::numeric_limits<std::int64_t>::min();
inline constexpr std::int64_t max_time = std::numeric_limits<std::int64_t>::max();

using NullableBytes = std::optional<std::string_view>;

inline std::unexpected<Error> failure(Error::Kind kind, std::string text) {
  return std::unexpected(Error{.kind = kind, .text = std::move(text)});
}

// Orders the entries of one key: (window start, 0), (session end, session start) or (timestamp, sequence number).
struct Slot {
  std::int64_t time = 0;
  std::int64_t detail = 0;

  auto operator<=>(const Slot&) const = default;
};
inline constexpr std::size_t slot_bytes = 16;

inline void append_int64(std::string& out, std::int64_t value) {
  static_assert(std::endian::native == std::endian::little);
  const std::int64_t big = std::byteswap(value);
  out.append(reinterpret_cast<const char*>(&big), sizeof big);
}

// The caller has checked the length.
inline std::int64_t int64_at(std::string_view bytes, std::size_t offset) {
  std::int64_t big = 0;
  std::memcpy(&big, bytes.data() + offset, sizeof big);
  return std::byteswap(big);
}

// With inverted sign bits, so that the bytes sort like the numbers.
void append_slot(std::string& out, Slot slot);
Slot trailing_slot(std::string_view bytes);

// Keeps the order of keys when more bytes follow them.
void append_escaped(std::string& out, std::string_view key);
std::string unescape(std::string_view escaped);
void unescape(std::string_view escaped, std::string& key);

// The key and then its size, so that it can be found after bytes of any length.
void append_trailing_key(std::string& out, std::string_view key);
std::string_view trailing_key(std::string_view bytes);

// A length (-1 for null) and the bytes.
void append_field(std::string& out, NullableBytes bytes);

class FieldReader {
 public:
  explicit FieldReader(std::string_view bytes) : rest_(bytes) {}

  std::int64_t number();
  NullableBytes field();
  // Whether all reads succeeded and no bytes remain.
  bool is_complete() const { return is_valid_ && rest_.empty(); }

 private:
  std::string_view rest_;
  bool is_valid_ = true;
};

}  // namespace highwater::streams
