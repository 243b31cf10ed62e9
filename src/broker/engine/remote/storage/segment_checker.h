// Checks the batches of a segment file that passes by in pieces of any size: framing, checksums and rising offsets. It
// holds only a batch that spans two pieces.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"
#include "common/protocol/records/batch_check.h"

namespace highwater::engine {

class SegmentChecker {
 public:
  // Both offsets are inclusive. With `file_bytes`, a length that exceeds the file takes no memory.
  SegmentChecker(Offset start_offset, Offset end_offset, std::uint64_t file_bytes = UINT64_MAX)
      : next_offset_(start_offset), end_offset_(end_offset), file_bytes_(file_bytes) {}

  // A failure names the position of the batch. No call may follow it.
  using Visitor = std::function<void(const records::RawBatch&)>;  // for the valid batches
  Result<void> add(ByteView bytes, const Visitor& visit = {});
  Result<void> finish() const;
  // Whether records of a transaction have passed. Markers do not count.
  bool has_transactions() const { return has_transactions_; }

 private:
  // Returns the bytes behind the last whole batch.
  Result<ByteView> add_whole(ByteView bytes, const Visitor& visit);
  std::unexpected<Failure> damage(std::string_view what) const;

  Offset next_offset_;
  Offset end_offset_;
  std::uint64_t file_bytes_;
  bool has_transactions_ = false;
  std::uint64_t position_ = 0;         // of the present batch
  std::vector<std::uint8_t> partial_;  // what has arrived of it
};

}  // namespace highwater::engine
