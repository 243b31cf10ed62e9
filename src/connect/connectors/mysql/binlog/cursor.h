// Reads the fields of an event. A read past the end gives zero or nothing and marks the cursor as failed, so a parser
// checks once, at its end. A loop must check in each round.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace highwater::connect::mysql_binlog {

class Cursor {
 public:
  explicit Cursor(std::string_view bytes) : rest_(bytes) {}

  bool failed() const { return failed_; }
  bool empty() const { return rest_.empty(); }
  std::string_view rest() const { return rest_; }
  void fail() {
    failed_ = true;
    rest_.remove_prefix(rest_.size());
  }

  std::string_view take(std::uint64_t size) {
    if (size > rest_.size()) [[unlikely]] {
      fail();
      return rest_;
    }
    const std::string_view taken(rest_.data(), size);
    rest_.remove_prefix(size);
    return taken;
  }

  // Unsigned, of at most 8 bytes.
  std::uint64_t little(std::size_t size) {
    static_assert(std::endian::native == std::endian::little);
    std::uint64_t number = 0;
    if (rest_.size() >= sizeof number && size > 0) [[likely]] {
      std::memcpy(&number, rest_.data(), sizeof number);
      rest_.remove_prefix(size);
      return number & ~std::uint64_t{0} >> (64 - 8 * size);
    }
    const std::string_view bytes = take(size);
    for (std::size_t at = bytes.size(); at-- > 0;) number = number << 8U | static_cast<unsigned char>(bytes[at]);
    return number;
  }
  std::uint64_t big(std::size_t size) { return size == 0 ? 0 : std::byteswap(little(size)) >> (64 - 8 * size); }
  std::uint8_t u8() { return static_cast<std::uint8_t>(little(1)); }
  std::uint16_t u16() { return static_cast<std::uint16_t>(little(2)); }
  std::uint32_t u32() { return static_cast<std::uint32_t>(little(4)); }

  // The protocol's length-encoded integer.
  std::uint64_t packed() {
    const std::uint8_t first = u8();
    if (first < 251) return first;
    if (first == 251 || first == 255) fail();
    return little(first == 252 ? 2 : first == 253 ? 3 : 8);
  }
  std::string_view packed_text() { return take(packed()); }
  std::string_view short_text() { return take(u8()); }

  // Of MySQL's serialization library: the low bits that are set count the further bytes.
  std::uint64_t varint() {
    const std::size_t further = empty() ? 0 : static_cast<std::size_t>(std::countr_one(std::uint8_t(rest_[0])));
    if (further < 8) return little(further + 1) >> (further + 1);
    take(1);
    return little(8);
  }

 private:
  std::string_view rest_;
  bool failed_ = false;
};

inline std::size_t bitmap_bytes(std::size_t bits) { return (bits + 7) / 8; }
// From the lowest bit of the first byte.
inline bool bit_at(std::string_view bitmap, std::size_t index) {
  return (static_cast<unsigned char>(bitmap[index / 8]) >> (index % 8) & 1U) != 0;
}

}  // namespace highwater::connect::mysql_binlog
