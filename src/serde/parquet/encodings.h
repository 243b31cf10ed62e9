// The encodings of levels and values (Encodings.md of parquet-format), and the compression of pages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "serde/parquet/writer.h"

namespace highwater::serde::parquet {

template <class Number>
void append_little_endian(std::string& out, Number number) {
  out.append(reinterpret_cast<const char*>(&number), sizeof number);
}

template <class Number>
Number load_little_endian(std::string_view bytes) {
  Number number;
  std::memcpy(&number, bytes.data(), sizeof number);
  return number;
}

// The RLE and bit-packing hybrid, without a length in front. `bits` is 1 to 32.
void append_hybrid(std::string& out, std::span<const std::uint8_t> numbers, int bits);
void append_hybrid(std::string& out, std::span<const std::uint32_t> numbers, int bits);
// PLAIN booleans, from one byte for each.
void append_booleans(std::string& out, std::string_view truths);
// PLAIN for the other types. `width` is Column::width.
inline void append_plain(std::string& out, std::string_view value, std::size_t width) {
  if (width == 0) append_little_endian(out, static_cast<std::uint32_t>(value.size()));
  out += value;
}

std::string compress_page(std::string page, Codec codec, std::optional<int> level);

// The distinct values of a column chunk, compared by their bytes.
class Dictionary {
 public:
  explicit Dictionary(std::size_t width) : width_(width) {}

  // A new value gets the index size().
  std::uint32_t insert(std::string_view value);
  std::string_view at(std::uint32_t index) const;
  std::size_t size() const { return size_; }
  // The content of the dictionary page.
  const std::string& plain() const { return plain_; }
  std::size_t memory_bytes() const {
    return plain_.capacity() + (starts_.capacity() + slots_.capacity()) * sizeof(std::uint32_t);
  }

 private:
  std::uint32_t& slot_of(std::string_view value);

  std::size_t width_;
  std::uint32_t size_ = 0;
  std::string plain_;
  std::vector<std::uint32_t> starts_;  // in plain_, if the width varies
  std::vector<std::uint32_t> slots_;   // index + 1, or 0; a power of two of them, at most half in use
};

}  // namespace highwater::serde::parquet
