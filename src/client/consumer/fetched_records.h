// The records of fetched batches as an application wants to see them: from the position on, without the markers that
// Kafka writes itself, and without the records of transactions that were aborted.
#pragma once

#include <cstddef>
#include <optional>
#include <set>

#include "client/consumer/consumer.h"
#include "foundation/compress/context_shelf.h"
#include "protocol/records/record_reader.h"

namespace highwater::client {

struct FetchedRecord {
  records::Record record;    // its views live until the following call
  records::BatchView batch;  // that it came in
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
  std::optional<records::RecordReader> reader_;
  std::optional<records::BatchView> batch_;
};

}  // namespace highwater::client
