// The records of a segment file as messages to produce again, as a read_committed consumer would see them.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "client/producer/delivery.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/record_reader.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

class SegmentMessages {
 public:
  // Checks the whole file, so that nothing is written from a damaged one. `bytes` must outlive the result.
  static Outcome<SegmentMessages> open(ByteView bytes);

  // With the record's key, value, headers and timestamp; nothing at the end.
  std::optional<client::Message> next();
  // The skipped records of transactions that were aborted, and of those that have no marker in the file.
  std::uint64_t aborted() const { return aborted_; }
  std::uint64_t undecided() const { return undecided_; }

 private:
  explicit SegmentMessages(ByteView bytes) : scanner_(bytes) {}

  records::BatchScanner scanner_;
  std::optional<records::RecordReader> reader_;
  std::set<std::size_t> skipped_;  // positions of batches
  std::uint64_t aborted_ = 0;
  std::uint64_t undecided_ = 0;
};

}  // namespace highwater::tools
