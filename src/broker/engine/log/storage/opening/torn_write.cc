#include "broker/engine/log/storage/opening/torn_write.h"

#include <algorithm>

#include "common/foundation/crypto/crc32c.h"
#include "common/protocol/records/batch_check.h"

namespace highwater::engine {

namespace {

namespace header = records::header;

constexpr std::size_t sector_bytes = 512;
// Each candidate for a later batch costs a checksum.
constexpr std::size_t candidates_max = 64;

bool is_zero(std::uint8_t byte) { return byte == 0; }

// Of the sectors that hold the first `size` bytes.
bool has_zeroed_sector(const InvalidRest& rest, std::size_t size) {
  for (std::size_t begin = 0; begin < size;) {
    const std::size_t end = std::min(begin + sector_bytes - (rest.position + begin) % sector_bytes, rest.bytes.size());
    // A base offset begins with zeros anyway.
    const bool is_within_offset =
        end <= header::length && records::load_be<std::int64_t>(rest.bytes.data()) == rest.next_offset;
    if (!is_within_offset && std::ranges::all_of(rest.bytes.subspan(begin, end - begin), is_zero)) return true;
    begin = end;
  }
  return false;
}

bool begins_with_valid_batch(ByteView bytes) {
  const auto batch = records::BatchScanner(bytes).next();
  return batch.has_value() && batch->is_current() && has_valid_checksum(*batch);
}

// Whether the checksum fits at another end than the length says, or a valid batch follows. If the header is intact, a
// later batch proves nothing: it may be the value of a record in a batch that is incomplete.
bool was_whole(const InvalidRest& rest, bool has_header) {
  const std::uint32_t stored = records::BatchView(rest.bytes).crc();
  std::uint32_t computed = 0;
  std::size_t summed = header::attributes;
  std::size_t candidates = 0;
  for (std::size_t at = records::batch_header_size; at <= rest.bytes.size() && candidates < candidates_max; ++at) {
    const ByteView later = rest.bytes.subspan(at);
    if (!later.empty() && !looks_like_header(later, rest.next_offset)) continue;
    ++candidates;
    computed = crypto::crc32c(rest.bytes.subspan(summed, at - summed), computed);
    summed = at;
    if (computed == stored || (!has_header && begins_with_valid_batch(later))) return true;
  }
  return false;
}

}  // namespace

bool looks_like_header(ByteView bytes, Offset next_offset) {
  if (bytes.size() < records::batch_header_size || bytes[header::magic] != records::current_magic) return false;
  const records::BatchView batch(bytes);
  return batch.base_offset() >= next_offset && batch.base_offset() - next_offset <= INT32_MAX &&
         batch.declared_length() >= static_cast<std::int32_t>(records::batch_header_size - records::log_overhead);
}

bool may_be_torn_write(const InvalidRest& rest) {
  if (rest.bytes.size() < records::batch_header_size) return true;
  // Of two small writes to one sector, the later one may have completed alone.
  if (std::ranges::all_of(rest.bytes.first(records::batch_header_size), is_zero)) return true;
  const bool has_header = looks_like_header(rest.bytes, rest.next_offset);
  const std::size_t size =
      has_header ? records::log_overhead + static_cast<std::size_t>(records::BatchView(rest.bytes).declared_length())
                 : records::batch_header_size;
  if (has_header && size <= rest.bytes.size()) return has_zeroed_sector(rest, size);
  return has_zeroed_sector(rest, records::batch_header_size) || !was_whole(rest, has_header);
}

}  // namespace highwater::engine
