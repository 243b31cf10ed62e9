// Reads what one ShareFetch acquired in one partition. The response holds whole batches, of which only the acquired
// ranges belong to this member. Kafka: ShareCompletedFetch.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "client/consumer/fetched_records.h"

namespace highwater::client {

struct AcquiredRange {
  Offset first = 0;
  Offset last = 0;
  std::int16_t delivery_count = 0;
};

// Every acquired offset appears in exactly one item, in offset order.
struct AcquiredItem {
  enum class Kind : std::uint8_t {
    record,
    gap,      // transaction markers, and offsets that compaction removed
    corrupt,  // in a batch that fails its checksum or cannot be decoded
  };

  Kind kind = Kind::record;
  AcquiredRange range;
  std::optional<FetchedRecord> record;  // its views live until pop()
};

class AcquiredRecords {
 public:
  enum class Checksums : std::uint8_t { verify, trust };
  // Whether the bytes after the last batch were unreadable. Then offsets that no batch covers are corrupt, not gaps.
  enum class Tail : std::uint8_t { clean, broken };

  // The ranges are ascending and disjoint. The shelf must outlive the reader.
  AcquiredRecords(std::shared_ptr<const FetchedBatches> source, std::deque<AcquiredRange> ranges, Checksums checksums,
                  Tail tail, compress::ContextShelf& shelf);
  AcquiredRecords(const AcquiredRecords&) = delete;
  AcquiredRecords& operator=(const AcquiredRecords&) = delete;

  const std::shared_ptr<const FetchedBatches>& source() const { return source_; }
  // Null at the end.
  const AcquiredItem* front();
  void pop();

 private:
  AcquiredItem read_item();
  // The first record at or after `offset`, unless a corrupt batch or the end comes first.
  void seek_record(Offset offset);
  void open_batch();
  void fail_batch();

  std::shared_ptr<const FetchedBatches> source_;
  std::deque<AcquiredRange> ranges_;  // not yet popped
  Checksums checksums_;
  Tail tail_;
  compress::ContextShelf* shelf_;
  std::size_t next_batch_ = 0;
  std::optional<FetchedBatchReader> reader_;  // of the batch before next_batch_
  std::optional<FetchedRecord> record_;
  Offset corrupt_until_ = no_offset;
  std::optional<AcquiredItem> front_;
};

}  // namespace highwater::client
