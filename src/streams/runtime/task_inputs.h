// Feeds a task from its partitions in the order of their timestamps. While one has no buffered records, the others wait
// until an end offset, listed after their records were written, shows that it has none on the brokers either. Pure.
#pragma once

#include <highwater/streams/application.h>

#include <algorithm>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <span>

#include "streams/operators/task.h"
#include "streams/runtime/record_queue.h"
#include "streams/runtime/repartition_merge.h"
#include "streams/runtime/time_slice.h"

namespace highwater::streams {

struct TaskInput {
  kafka::Partition partition;
  std::string topic_id;
  std::size_t index = 0;      // among the subtopology's inputs
  std::int64_t fetched = -1;  // the consumer's position
  std::int64_t committed = -1;
  std::int64_t end = -1;  // as last listed; what a fetch reports says nothing about the other inputs
  std::int64_t lag = 0;   // of `fetched`, as the last fetch reported it
  bool is_paused = false;
  RecordQueue queue;
  std::unique_ptr<RepartitionMerge> merge;      // replaces the queue for an ordered topic
  std::optional<std::int64_t> front_timestamp;  // set once the task has prepared the first record
  // A tombstone has no value to extract a time from, so it is no later than the next row. These are the times of the
  // queued rows that follow tombstones, by offset.
  std::map<std::int64_t, std::int64_t> row_times;
  bool ends_with_tombstone = false;  // no row has been queued since one
  kafka::Received tombstone;         // the first record with its new timestamp

  const kafka::Received* front() const {
    if (merge) return merge->front();
    return queue.empty() ? nullptr : &queue.front();
  }
  std::int64_t position() const {
    if (merge) return merge->position();
    return queue.empty() ? fetched : queue.front().offset;
  }
  std::size_t bytes() const { return merge ? merge->bytes() : queue.bytes(); }
  std::int64_t known_end() const { return std::max(end, fetched + lag); }
  bool has_unfetched() const { return fetched < known_end(); }
  // Whether the time of the first record depends on a row that is still being fetched.
  bool awaits_row() const {
    constexpr std::size_t always_resumed_bytes = 64 << 10;  // with more, a paused partition may stay paused
    return ends_with_tombstone && row_times.empty() && fetched < end && !queue.empty() && !queue.front().value &&
           (!is_paused || queue.bytes() <= always_resumed_bytes);
  }
  void set_fetched(std::int64_t offset) {
    fetched = offset;
    if (merge) merge->advance(offset);
  }
};

class TaskInputs {
 public:
  enum class Outcome : std::uint8_t { waiting, needs_end_offsets, has_more };

  std::list<TaskInput> partitions;
  bool buffers_all = false;  // add() must not process
  bool is_overdue = false;   // its records do not come, and the other tasks no longer wait for them

  // A task with one input processes what it can within the slice. Other records are buffered, or merged up to `limit`.
  void add(Task& task, TaskInput& input, std::span<const kafka::Received> records, std::size_t limit, std::int64_t now,
           TimeSlice slice);
  // Processes buffered records. One that fails the task stays buffered.
  Outcome process(Task& task, std::int64_t now, std::int64_t max_idle_ms, TimeSlice& slice, int max_records);
  // When the wait of max.task.idle.ms for an input without records ends.
  std::optional<std::int64_t> idle_until(std::int64_t max_idle_ms) const {
    return idle_since_ ? std::optional(*idle_since_ + max_idle_ms) : std::nullopt;
  }

  // As FutureWait::expire(), also for the merges.
  bool expire_future(const Task& task, std::int64_t wall_clock, std::int64_t now, std::int64_t timeout_ms);
  // After a pause or a new assignment.
  void restart_timeout() { future_.restart(); }

  // The timestamp of the next record; that of the last one while it is being fetched; max_time if none is known to
  // come.
  std::int64_t next_time(Task& task);
  bool awaits_fetch() const;
  WatermarkSchedule::Progress progress(Task& task);

 private:
  bool prepare_front(Task& task, TaskInput& input) const;
  std::optional<Outcome> must_wait(const TaskInput& next, std::int64_t now, std::int64_t max_idle_ms);

  std::optional<std::int64_t> idle_since_;
  FutureWait future_;
};

}  // namespace highwater::streams
