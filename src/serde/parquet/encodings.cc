#include "serde/parquet/encodings.h"

#include <snappy.h>
#include <xxhash.h>
#include <zstd.h>

#include <algorithm>

#include "common/foundation/base/check.h"
#include "common/foundation/compress/compressor.h"
#include "serde/parquet/thrift.h"

namespace highwater::serde::parquet {
namespace {

constexpr std::size_t group_size = 8;
// Equal run headers every 504 numbers are what the Java and C++ writers give, so all readers are tested with them.
constexpr std::size_t max_packed_groups = 63;

// Pads the last group with zeros.
template <class Number>
void pack_bits(std::string& out, std::span<const Number> numbers, int bits) {
  const std::size_t start = out.size();
  out.resize(start + (numbers.size() + group_size - 1) / group_size * static_cast<std::size_t>(bits));
  char* at = out.data() + start;
  std::uint64_t pending = 0;
  int pending_bits = 0;
  for (const Number number : numbers) {
    pending |= static_cast<std::uint64_t>(number) << pending_bits;
    for (pending_bits += bits; pending_bits >= 8; pending_bits -= 8, pending >>= 8) *at++ = static_cast<char>(pending);
  }
  if (pending_bits > 0) *at = static_cast<char>(pending);
}

template <class Number>
void append_packed_runs(std::string& out, std::span<const Number> numbers, int bits) {
  while (!numbers.empty()) {
    const std::size_t count = std::min(numbers.size(), max_packed_groups * group_size);
    append_varint(out, (count + group_size - 1) / group_size << 1 | 1);
    pack_bits(out, numbers.first(count), bits);
    numbers = numbers.subspan(count);
  }
}

// Only the last packed run may be padded, so a repeated run begins after whole groups.
template <class Number>
void append_runs(std::string& out, std::span<const Number> numbers, int bits) {
  std::size_t written = 0;
  for (std::size_t at = 0; at < numbers.size();) {
    std::size_t end = at + 1;
    while (end < numbers.size() && numbers[end] == numbers[at]) ++end;
    if (end - at < group_size) {
      at += group_size;
      continue;
    }
    append_packed_runs(out, numbers.subspan(written, at - written), bits);
    append_varint(out, (end - at) << 1);
    for (int shift = 0; shift < bits; shift += 8) out += static_cast<char>(numbers[at] >> shift);
    written = at = end;
  }
  append_packed_runs(out, numbers.subspan(written), bits);
}

}  // namespace

void append_hybrid(std::string& out, std::span<const std::uint8_t> numbers, int bits) {
  append_runs(out, numbers, bits);
}

void append_hybrid(std::string& out, std::span<const std::uint32_t> numbers, int bits) {
  append_runs(out, numbers, bits);
}

void append_booleans(std::string& out, std::string_view truths) { pack_bits(out, as_bytes(truths), 1); }

std::string compress_page(std::string page, Codec codec, std::optional<int> level) {
  if (codec == Codec::uncompressed) return page;
  if (codec == Codec::gzip) {
    const auto member = compress::compress_all(compress::Codec::gzip, as_bytes(page), {.gzip = level.value_or(-1)});
    return {member.begin(), member.end()};
  }
  std::string out;
  if (codec == Codec::snappy) {
    snappy::Compress(page.data(), page.size(), &out);
    return out;
  }
  out.resize(ZSTD_compressBound(page.size()));
  const std::size_t size =
      ZSTD_compress(out.data(), out.size(), page.data(), page.size(), level.value_or(ZSTD_CLEVEL_DEFAULT));
  HW_CHECK(ZSTD_isError(size) == 0);
  out.resize(size);
  return out;
}

std::string_view Dictionary::at(std::uint32_t index) const {
  if (width_ != 0) return {plain_.data() + index * width_, width_};
  const std::string_view rest = std::string_view(plain_).substr(starts_[index]);
  return rest.substr(sizeof(std::uint32_t), load_little_endian<std::uint32_t>(rest));
}

std::uint32_t& Dictionary::slot_of(std::string_view value) {
  const std::size_t mask = slots_.size() - 1;
  std::size_t place = XXH3_64bits(value.data(), value.size()) & mask;
  while (slots_[place] != 0 && at(slots_[place] - 1) != value) place = (place + 1) & mask;
  return slots_[place];
}

std::uint32_t Dictionary::insert(std::string_view value) {
  if (size_ >= slots_.size() / 2) {
    slots_.assign(std::max<std::size_t>(4, 2 * slots_.size()), 0);
    for (std::uint32_t index = 0; index < size_; ++index) slot_of(at(index)) = index + 1;
  }
  std::uint32_t& slot = slot_of(value);
  if (slot == 0) {
    if (width_ == 0) starts_.push_back(static_cast<std::uint32_t>(plain_.size()));
    append_plain(plain_, value, width_);
    slot = ++size_;
  }
  return slot - 1;
}

}  // namespace highwater::serde::parquet
