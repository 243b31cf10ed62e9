// Receives the batches of large Produce requests side by side into a block, as they will lie in their segment, and
// keeps the rest of each request out of it. The log's tail then shares the block instead of copying the batches
// (docs/decisions/0011). Only for requests with one partition. Owned by a FrameBuffer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/slice.h"

namespace highwater::server {

struct BatchPlan {
  std::size_t block_bytes = 0;  // 0: batches stay in their frames
  std::uint64_t shift = 0;      // a batch is expected at the file position DetachedBatch::offset + shift
};

// The records of a request whose frame has empty records in their place.
struct DetachedBatch {
  Slice bytes;
  Slice block;               // all of it
  std::uint64_t offset = 0;  // bytes that the connection has detached before
};

class BatchBuffer {
 public:
  // How much of the next frame is read along with a batch. The records must begin within it.
  static constexpr std::size_t lookahead_bytes = 512;

  // Without a block size, the block is released as soon as no batch is being received.
  void set_plan(BatchPlan plan);

  // Takes over an incomplete frame of `frame_bytes` that begins with `begun`, both without the size field. False if it
  // is not a request for this buffer, or too little of it is there to tell.
  bool begin(ByteView begun, std::size_t frame_bytes);
  bool is_receiving() const { return !frame_.empty(); }
  // While it is receiving and not complete.
  MutableBytes space();
  void filled(std::size_t count) { filled_ += count; }
  bool is_complete() const { return is_receiving() && filled_ >= frame_end_; }

  struct Received {
    Slice frame;
    std::shared_ptr<const DetachedBatch> batch;
    Slice following;  // what was read of the next frames
  };
  // When it is complete.
  Received finish();

  std::size_t memory() const { return block_.size(); }

 private:
  void make_room(std::size_t bytes);

  BatchPlan plan_;
  std::vector<std::uint8_t> frame_;  // up to its records, with 0 as their length
  Slice block_;
  // Positions in the block, in this order. What lies before `batch_begin_` is handed out and never written again.
  std::size_t batch_begin_ = 0;
  std::size_t batch_end_ = 0;
  std::size_t frame_end_ = 0;
  std::size_t filled_ = 0;  // at most lookahead_bytes beyond `frame_end_`
  std::uint64_t offset_ = 0;
};

}  // namespace highwater::server
