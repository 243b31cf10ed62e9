// The records of fetched batches as an application wants to see them: from the position on, without the markers that
// Kafka writes itself, and without the records of transactions that were aborted.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/consumer/fetched_batch.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/slice.h"
#include "common/foundation/base/uuid.h"
#include "common/foundation/compress/context_shelf.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::client {

struct FetchPosition {
  Offset offset = no_offset;  // of the next record
  Epoch epoch = no_epoch;     // the leader epoch of the record before it, if known
  Uuid topic_id = {};         // zero: whichever topic has the name

  bool operator==(const FetchPosition&) const = default;
};

inline FetchPosition position_after(FetchedBatch batch, const Uuid& topic_id) {
  return {batch.last_offset() + 1, batch.leader_epoch(), topic_id};
}

// The producer's records from `first_offset` to its next abort marker do not count.
struct AbortedTransaction {
  ProducerId producer = no_producer_id;
  Offset first_offset = no_offset;
};

// Whole batches of one partition in offset order, of any format. The first may begin before the position.
struct FetchedBatches {
  std::string topic;
  std::int32_t partition = 0;
  Offset position = 0;  // the fetch offset
  Offset high_watermark = no_offset;
  Offset log_start = no_offset;
  Slice frame;
  std::vector<ByteView> batches;            // parts of the frame
  std::vector<AbortedTransaction> aborted;  // by offset; only with Isolation::read_committed
  Offset end = no_offset;                   // of what can be read: the high watermark, or the last stable offset
  Uuid topic_id = {};                       // of the position
};

struct FetchedRecord {
  records::Record record;  // its views live until the following call
  FetchedBatch batch;      // that it came in
};

class FetchedRecords {
 public:
  // `fetched` must outlive the reader, and so must the shelf, if one is given.
  explicit FetchedRecords(const FetchedBatches& fetched, compress::ContextShelf* shelf = nullptr)
      : fetched_(&fetched), shelf_(shelf) {}

  // The next record; nothing at the end. After an error there are no more.
  Result<std::optional<FetchedRecord>, records::RecordError> next();

 private:
  // Whether the batch has records for an application; learns from markers.
  bool takes(records::BatchView batch);

  const FetchedBatches* fetched_;
  compress::ContextShelf* shelf_;
  std::size_t next_batch_ = 0;
  std::size_t next_aborted_ = 0;
  std::set<ProducerId> aborting_;
  std::optional<FetchedBatchReader> reader_;
  std::optional<FetchedBatch> batch_;
};

}  // namespace highwater::client
