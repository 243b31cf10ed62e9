#include "connect/connectors/iceberg/scan/deletion_vector.h"

#include <zlib.h>

#include <algorithm>
#include <bit>
#include <cstdint>

#include "serde/parquet_reader/cursor.h"

namespace highwater::connect::iceberg_scan {
namespace {

using parquet_reader::Cursor;

constexpr std::uint64_t container_size = 1 << 16;

void mark_range(std::vector<bool>& deleted, std::uint64_t first, std::uint64_t count) {
  if (first >= deleted.size()) return;
  std::fill_n(deleted.begin() + static_cast<std::ptrdiff_t>(first), std::min(count, deleted.size() - first), true);
}

bool has_bit(std::string_view bits, std::size_t index) {
  return index / 8 < bits.size() && (static_cast<std::uint8_t>(bits[index / 8]) >> (index % 8) & 1) != 0;
}

void read_runs(Cursor& in, std::uint64_t base, std::vector<bool>& deleted) {
  for (auto left = in.little_endian<std::uint16_t>(); left > 0 && !in.failed(); --left) {
    const auto start = in.little_endian<std::uint16_t>();
    mark_range(deleted, base + start, in.little_endian<std::uint16_t>() + std::uint64_t{1});
  }
}

void read_positions(Cursor& in, std::uint64_t base, std::size_t count, std::vector<bool>& deleted) {
  constexpr std::size_t max_array = 4096;
  if (count <= max_array) {
    for (; count > 0 && !in.failed(); --count) mark_range(deleted, base + in.little_endian<std::uint16_t>(), 1);
    return;
  }
  const std::string_view bits = in.take(container_size / 8);
  for (std::size_t index = 0; index < bits.size() * 8; ++index)
    if (has_bit(bits, index)) mark_range(deleted, base + index, 1);
}

// One bitmap of 32 bits (RoaringFormatSpec).
void read_bitmap(Cursor& in, std::uint64_t base, std::vector<bool>& deleted) {
  constexpr std::uint32_t without_runs = 12346, with_runs = 12347;
  constexpr std::size_t min_containers_with_offsets = 4;
  const auto cookie = in.little_endian<std::uint32_t>();
  const bool has_runs = (cookie & 0xffff) == with_runs;
  if (!has_runs && cookie != without_runs) return in.fail();
  const std::size_t containers = has_runs ? (cookie >> 16) + 1 : in.little_endian<std::uint32_t>();
  const std::string_view run_flags = in.take(has_runs ? (containers + 7) / 8 : 0);
  Cursor headers(in.take(containers * 4));
  if (!has_runs || containers >= min_containers_with_offsets) in.take(containers * 4);
  for (std::size_t index = 0; index < containers && !in.failed(); ++index) {
    const std::uint64_t first = base + headers.little_endian<std::uint16_t>() * container_size;
    const std::size_t count = headers.little_endian<std::uint16_t>() + std::size_t{1};
    if (has_bit(run_flags, index)) {
      read_runs(in, first, deleted);
    } else {
      read_positions(in, first, count, deleted);
    }
  }
}

}  // namespace

Result<void> read_deletion_vector(std::string_view blob, std::vector<bool>& deleted) {
  Cursor frame(blob);
  const std::string_view content = frame.take(std::byteswap(frame.little_endian<std::uint32_t>()));
  const std::uint32_t crc = std::byteswap(frame.little_endian<std::uint32_t>());
  if (frame.failed() || crc != crc32_z(0, reinterpret_cast<const Bytef*>(content.data()), content.size()))
    return failure("a deletion vector is truncated, or has a wrong checksum");
  Cursor in(content);
  if (in.take(4) != "\xd1\xd3\x39\x64") in.fail();
  for (auto left = in.little_endian<std::uint64_t>(); left > 0 && !in.failed(); --left)
    read_bitmap(in, std::uint64_t{in.little_endian<std::uint32_t>()} << 32, deleted);
  if (in.failed()) return failure("a deletion vector is damaged");
  return {};
}

}  // namespace highwater::connect::iceberg_scan
