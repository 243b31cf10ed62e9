// Merges the records of the tasks that write one partition of a repartition topic. Those of each task form a lane and
// keep their order. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "streams/operators/watermark.h"
#include "streams/runtime/future_wait.h"
#include "streams/runtime/ordered_buffer.h"
#include "streams/runtime/record_queue.h"

namespace highwater::streams {

class RepartitionMerge final : public OrderedBuffer {
 public:
  struct Options {
    std::int32_t writers = 1;
    // So that position() says everything. A watermark ends it: the earlier releases that write them know cursors.
    bool in_offset_order = false;
    // A later record goes at once if it hides earlier ones of its lane. expire_future() keeps it current.
    std::int64_t horizon = max_time;
  };

  // A cursor is the next offset to process, by writer + 1. Lane 0 has the records of unknown writers, and is the
  // default.
  RepartitionMerge(Options options, std::int64_t start, const Cursors& cursors);

  void add(std::span<const kafka::Received> records, std::size_t limit) override;
  void advance(std::int64_t position) override;
  std::optional<std::int64_t> take_seek(Goal goal) override;
  bool must_read() override { return !peek(); }
  void unload() override;

  std::optional<Head> peek() override;
  const kafka::Received& front() override;
  void pop() override;
  bool is_empty() const override { return empty_lanes_ + 1 == lanes_.size() && ranks_[0] == no_rank; }
  bool has_gap() const override;
  bool has_read(std::int64_t offset) const override;

  bool expire_future(std::int64_t wall_clock, std::int64_t now, std::int64_t timeout_ms) override;
  void restart_timeout() override { future_.restart(); }

  std::int64_t position() const override;
  Waiting waiting() const override { return {read_, std::ranges::min(ranks_)}; }
  // Empty if position() says everything.
  Cursors cursors() const override;
  std::size_t bytes() const override { return bytes_; }

 private:
  struct Lane {
    RecordQueue queue;
    std::int64_t next = 0;           // its records before this offset are queued or processed; see next_of()
    std::int64_t time = -1;          // of the record at `next` if has_unread
    std::int64_t last_current = -1;  // the offset of its last record that was not beyond the horizon
    bool is_following = true;        // the consumer has not passed a record of it that was not taken
    bool has_unread = false;         // a record at `next` did not fit; true unless is_following
  };
  static constexpr std::int64_t no_rank = max_time;

  std::int64_t next_of(const Lane& lane) const { return lane.is_following ? std::max(lane.next, read_) : lane.next; }
  std::int64_t cursor_of(const Lane& lane) const;
  // A record from the future says nothing about those that its writer sends after it.
  bool is_future(std::int64_t rank) const { return rank > options_.horizon && rank != no_rank; }
  bool has_future() const;
  std::size_t first_by_offset() const;
  std::size_t lowest();
  void rank(std::size_t index);
  std::int64_t seek(std::int64_t offset);

  Options options_;
  std::vector<Lane> lanes_;
  std::vector<std::int64_t> ranks_;  // the time of each lane's first record
  std::size_t empty_lanes_;          // with no_rank, not counting lane 0
  std::int64_t read_;
  std::int64_t seen_ = 0;              // the highest read_
  std::int64_t processed_end_ = 0;     // no record from here on was processed
  std::size_t bytes_ = 0;              // of all queues
  std::size_t lane_share_ = 1;         // bytes that a lane may use whatever the others do
  std::optional<std::size_t> lowest_;  // until a rank changes, or if is_pinned_ until pop()
  bool is_pinned_ = false;
  bool may_have_future_ = false;  // a rank was beyond the horizon since the last expire_future()
  std::int64_t popped_time_ = -1;
  FutureWait future_;
};

}  // namespace highwater::streams
