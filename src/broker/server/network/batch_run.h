// Finds out whether a connection is the only writer of a log that is written directly, from where its batches went.
// Then the file position of its next batch is known before that arrives, and BatchBuffer can receive it at an address
// from which it goes to the disk without a copy. A wrong guess costs only that copy. Part of the connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "broker/engine/replication/partition/outcomes.h"
#include "broker/server/network/batch_buffer.h"

namespace highwater::server {

class BatchRun {
 public:
  // For each answered Produce, in order. `offset` is DetachedBatch::offset.
  void note(const engine::AppendPlace& place, std::optional<std::uint64_t> offset) {
    const bool continues = place.block_bytes != 0 && place.begin == last_.end;
    bytes_ = continues ? bytes_ + (place.end - place.begin) : 0;
    last_ = place;
    is_active_ = true;
    if (offset.has_value()) shift_ = place.begin - *offset;
  }
  void end() { bytes_ = 0; }
  // Ends the run if nothing was noted since the previous call.
  void end_if_idle() {
    if (!std::exchange(is_active_, false)) end();
  }

  // A connection gets a block only after it has sent as much as one holds.
  BatchPlan plan() const { return {bytes_ >= last_.block_bytes ? last_.block_bytes : 0, shift_}; }

 private:
  engine::AppendPlace last_;
  std::uint64_t bytes_ = 0;  // that followed each other in the file
  std::uint64_t shift_ = 0;
  bool is_active_ = false;
};

}  // namespace highwater::server
