// Restores the order of event time in one partition of a repartition topic. The records of each task that writes it
// form a lane and keep their order. The record with the lowest time is released once no writer that is behind can still
// send a lower one. Writers never wait: if a lane's records do not fit in memory, they are read again later. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "streams/runtime/future_wait.h"
#include "streams/runtime/record_queue.h"
#include "streams/runtime/watermarks.h"

namespace highwater::streams {

class RepartitionMerge {
 public:
  struct Options {
    std::int32_t writers = 1;
    std::int32_t generation = 0;   // only a watermark of this one can say that a writer has caught up
    std::int64_t timeout_ms = 0;   // for a silent writer; 0: no writer is waited for
    std::int64_t max_idle_ms = 0;  // for the others, when the first writer gets input again
  };
  // The next offset to process, by writer + 1. Lane 0 has the records of unknown writers, and is the default.
  using Cursors = std::map<std::int32_t, std::int64_t>;

  RepartitionMerge(Options options, std::int64_t start, const Cursors& cursors, std::int64_t now);

  // Takes what the consumer has read. It buffers at most twice `limit` bytes, and one record more for each lane.
  void add(std::span<const kafka::Received> records, std::size_t limit, std::int64_t now);
  // The consumer's position, which also passes transaction markers.
  void advance(std::int64_t position) { read_ = position; }
  // Where the consumer must continue, if not at its position.
  std::optional<std::int64_t> take_seek();

  // Null if no record can be released. Otherwise it stays the same until pop().
  const kafka::Received* front();
  void pop();
  // Without a front: the lowest time that a writer that is behind may still send.
  std::optional<std::int64_t> awaited_time() const;
  // Call it regularly. Returns the writers that have been silent for too long and are no longer waited for. None
  // counts as silent until the partition is read to its `end`.
  std::vector<std::int32_t> expire(std::int64_t now, std::int64_t end);
  std::optional<std::int64_t> deadline() const;
  // As FutureWait::expire().
  bool expire_future(std::int64_t wall_clock, std::int64_t now);
  // After a pause, in which nothing was read.
  void restart_timeout() {
    awaited_.reset();
    future_.restart();
  }

  // All records before it were processed.
  std::int64_t position() const;
  // Empty if position() says everything.
  Cursors cursors() const;
  std::size_t bytes() const { return bytes_; }
  bool has_writer_behind() const;

 private:
  struct Lane {
    RecordQueue queue;
    std::int64_t next = 0;   // its records before this offset are queued or processed; see next_of()
    std::int64_t time = -1;  // the last that its writer has told; of the record at `next` if has_unread
    std::int64_t heard_at = 0;
    bool is_following = true;  // the consumer has not passed a record of it that was not taken
    bool has_unread = false;   // a record at `next` did not fit; true unless is_following
    bool is_behind = false;
    bool is_current = false;  // it has sent a watermark of this generation
    bool is_overdue = false;  // it has been silent since a timeout

    bool is_awaited() const { return is_behind && !is_overdue; }
  };
  // The time, then 0 for a queued record and 1 for an awaited one.
  using Rank = std::uint64_t;
  static constexpr Rank no_rank = UINT64_MAX;

  std::int64_t next_of(const Lane& lane) const { return lane.is_following ? std::max(lane.next, read_) : lane.next; }
  std::int64_t cursor_of(const Lane& lane) const;
  std::size_t first_by_offset() const;
  std::size_t lowest() const;
  void rank(std::size_t index);
  void take_watermark(Lane& lane, const WriterTime& watermark, std::int64_t now);
  std::int64_t seek(std::int64_t offset);

  Options options_;
  std::vector<Lane> lanes_;
  std::vector<Rank> ranks_;  // of lanes_
  std::int64_t read_;
  std::int64_t unseen_ = 0;             // the first offset that was never read
  std::size_t bytes_ = 0;               // of all queues
  std::size_t lane_share_ = 1;          // bytes that a lane may use whatever the others do
  std::optional<std::size_t> front_;    // a lane with a queued record
  std::optional<std::size_t> awaited_;  // the lane that has had the lowest rank, and no record, since awaited_since_
  std::int64_t awaited_since_ = 0;
  std::optional<std::int64_t> held_until_;
  std::int64_t popped_time_ = -1;
  FutureWait future_;
};

}  // namespace highwater::streams
