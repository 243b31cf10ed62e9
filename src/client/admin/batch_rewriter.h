// Turns the batches of a read_committed fetch into those that a mirror appends at the same offsets; see
// docs/dev/formats/mirror.md. Only a batch that begins before the position, or has magic 0 or 1, is decompressed. Pure.
#pragma once

#include <cstdint>
#include <expected>

#include "client/consumer/fetched_records.h"

namespace highwater::client::admin {

// Invariant: end <= position, and the source has no committed record between them.
struct CopyPoint {
  Offset end = 0;          // of the copy's log
  Offset position = 0;     // the next offset to fetch
  Epoch epoch = no_epoch;  // the source's leader epoch of the offset before the position

  bool operator==(const CopyPoint&) const = default;
};

struct Rewritten {
  // Contiguous from the former end. Offsets without records are covered by an empty batch, but only before a record.
  Slice batches;
  CopyPoint next;
  Offset first_offset = no_offset;  // of the first batch with records
  std::int64_t records = 0;
  std::int64_t max_timestamp = records::no_timestamp;
  bool has_removed_records = false;  // by compaction; markers and aborted records do not count
};

inline constexpr Offset offset_max = Offset{1} << 50;
inline constexpr Offset gap_max = Offset{1} << 39;  // of one append; brokers accept twice that

// `fetched` begins at from.position, and its checksums were verified. Batches that end above `limit` are left out.
// The error is the offset from which the source's batches make no sense.
std::expected<Rewritten, Offset> rewrite(const FetchedBatches& fetched, CopyPoint from, Offset limit = INT64_MAX);

// Empty batches that cover [from, to), or gap_max of it: one, unless the gap is too wide for a batch header.
Slice gap_batches(Offset from, Offset to);
// The same for the end of a log, where the last offset gets a commit marker of no producer. On an empty batch at the
// end, kafka-go would read the partition again and again.
Slice last_gap_batches(Offset from, Offset to);

}  // namespace highwater::client::admin
