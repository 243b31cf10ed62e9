#include "serde/parquet_reader/page_codecs.h"

#include <fmt/core.h>
#include <lz4.h>
#include <snappy.h>
#include <zstd.h>

#include <algorithm>
#include <bit>
#include <span>
#include <utility>

#include "common/foundation/compress/decompressor.h"
#include "serde/parquet_reader/cursor.h"

namespace highwater::parquet_reader {
namespace {

bool from_none(std::string_view stored, std::span<char> out) {
  if (stored.size() != out.size()) return false;
  std::ranges::copy(stored, out.begin());
  return true;
}

bool from_snappy(std::string_view stored, std::span<char> out) {
  std::size_t size = 0;
  return snappy::GetUncompressedLength(stored.data(), stored.size(), &size) && size == out.size() &&
         snappy::RawUncompress(stored.data(), stored.size(), out.data());
}

bool from_gzip(std::string_view stored, std::span<char> out) {
  const ByteView input(reinterpret_cast<const std::uint8_t*>(stored.data()), stored.size());
  const auto stream = compress::make_decompressor(compress::Codec::gzip, input, out.size());
  MutableBytes rest(reinterpret_cast<std::uint8_t*>(out.data()), out.size());
  // The stream's checksum is verified by a read beyond its content.
  for (std::uint8_t beyond = 0; !stream->finished();) {
    const auto count = stream->read(rest.empty() ? MutableBytes(&beyond, 1) : rest);
    if (!count || *count > rest.size()) return false;
    rest = rest.subspan(*count);
  }
  return rest.empty();
}

bool from_zstd(std::string_view stored, std::span<char> out) {
  return ZSTD_decompress(out.data(), out.size(), stored.data(), stored.size()) == out.size();
}

int lz4_block(std::string_view stored, std::span<char> out) {
  return LZ4_decompress_safe(stored.data(), out.data(), static_cast<int>(stored.size()), static_cast<int>(out.size()));
}

bool from_lz4_raw(std::string_view stored, std::span<char> out) {
  return std::cmp_equal(lz4_block(stored, out), out.size());
}

// Hadoop's frames: the size of a block, then its pieces, each with its stored size.
bool from_lz4_frames(std::string_view stored, std::span<char> out) {
  for (Cursor in(stored); !out.empty();) {
    std::size_t left = std::byteswap(in.little_endian<std::uint32_t>());
    if (left == 0 || left > out.size()) return false;
    while (left > 0) {
      const std::string_view piece = in.take(std::byteswap(in.little_endian<std::uint32_t>()));
      const int count = piece.empty() ? 0 : lz4_block(piece, out.first(left));
      if (count <= 0) return false;
      left -= static_cast<std::size_t>(count);
      out = out.subspan(static_cast<std::size_t>(count));
    }
  }
  return true;
}

// Old writers in C++ used this codec's number for bare blocks.
bool from_lz4(std::string_view stored, std::span<char> out) {
  return from_lz4_frames(stored, out) || from_lz4_raw(stored, out);
}

}  // namespace

Result<void> decompress_page(std::int64_t codec, std::string_view stored, std::size_t size, std::string& out) {
  constexpr std::pair<std::int64_t, bool (*)(std::string_view, std::span<char>)> codecs[] = {
      {0, from_none}, {1, from_snappy}, {2, from_gzip}, {5, from_lz4}, {6, from_zstd}, {7, from_lz4_raw}};
  for (const auto& [number, decompress] : codecs) {
    if (number != codec) continue;
    out.resize(out.size() + size);
    if (size == 0 || decompress(stored, std::span(out).last(size))) return {};
    return failure("a page cannot be decompressed");
  }
  return failure(fmt::format("its compression ({}) is not supported", codec == 4 ? "Brotli" : std::to_string(codec)));
}

}  // namespace highwater::parquet_reader
