// The content of a `.snapshot` file: version i16 = 1, CRC-32C of all that follows it, count i32, and 46 bytes for each
// producer (ProducerSnapshot.json). Only the last batch of each producer is kept, so after a restart one batch is
// known. The file is several times the size of its table, so it can be written and read in pieces.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/machines/log/producers.h"
#include "common/foundation/base/bytes.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"

namespace highwater::log {

inline constexpr std::size_t snapshot_header_bytes = 10;
inline constexpr std::size_t snapshot_entry_bytes = 46;

enum class SnapshotError : std::uint8_t { too_short, unknown_version, bad_checksum, bad_count };

// Entries are in order of producer id, so that equal tables give equal bytes.
class SnapshotWriter {
 public:
  explicit SnapshotWriter(PackedProducers producers);

  // Appends the entries of about `count` further producers. Returns false if none was left.
  bool append_entries(std::vector<std::uint8_t>& to, std::size_t count);
  // Its checksum covers the entries appended so far.
  std::array<std::uint8_t, snapshot_header_bytes> header() const;

 private:
  PackedProducers producers_;
  std::size_t next_page_ = 0;
  std::uint32_t checksum_ = 0;
};

// Producers that have expired by `now` are left out.
class SnapshotReader {
 public:
  SnapshotReader(WallTime now, std::int64_t expiration_ms) : now_(now), expiration_ms_(expiration_ms) {}

  // The first piece holds the header. Each but the last ends with a whole entry.
  void add(ByteView piece);
  // Fills `into`, whose state then ends at `end_offset` (the number in the file's name). An error leaves it unchanged.
  Result<void, SnapshotError> finish(Offset end_offset, ProducerTable& into);

 private:
  WallTime now_;
  std::int64_t expiration_ms_;
  bool has_header_ = false;
  std::int16_t version_ = 0;
  std::uint32_t stored_checksum_ = 0;
  std::uint32_t checksum_ = 0;
  std::int32_t entries_left_ = 0;
  ProducerTable table_;
};

// The same in one piece.
std::vector<std::uint8_t> encode_snapshot(const PackedProducers& producers);
inline std::vector<std::uint8_t> encode_snapshot(const ProducerTable& table) {
  return encode_snapshot(table.entries());
}
Result<void, SnapshotError> load_snapshot(ByteView content, Offset end_offset, WallTime now, std::int64_t expiration_ms,
                                          ProducerTable& into);

}  // namespace highwater::log
