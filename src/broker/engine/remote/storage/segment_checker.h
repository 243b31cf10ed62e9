// Checks the batches of a segment file that passes by in pieces of any size: framing, checksums and rising offsets. It
// holds no batch in memory.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"
#include "common/protocol/records/batch_view.h"

namespace highwater::engine {

class SegmentChecker {
 public:
  // Both offsets are inclusive.
  SegmentChecker(Offset start_offset, Offset end_offset) : next_offset_(start_offset), end_offset_(end_offset) {}

  // A failure names the position of the batch. No call may follow it.
  Result<void> add(ByteView bytes);
  Result<void> finish() const;
  // Whether records of a transaction have passed. Markers do not count.
  bool has_transactions() const { return has_transactions_; }

 private:
  bool is_current() const { return header_[records::header::magic] == records::current_magic; }
  std::size_t header_bytes_wanted() const;
  Result<void> begin_batch();
  void add_to_checksum(ByteView bytes);
  std::unexpected<Failure> damage(std::string_view what) const;

  Offset next_offset_;
  Offset end_offset_;
  bool has_transactions_ = false;
  std::uint64_t position_ = 0;  // of the present batch
  std::array<std::uint8_t, records::header::base_timestamp> header_{};
  std::size_t header_bytes_ = 0;
  // These are valid once the header is complete.
  std::uint64_t batch_bytes_ = 0;
  std::uint64_t missing_bytes_ = 0;
  std::uint32_t checksum_ = 0;
};

}  // namespace highwater::engine
