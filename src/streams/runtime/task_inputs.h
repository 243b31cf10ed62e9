// Feeds a task from its partitions in the order of event time. A record goes once no input can have an earlier one:
// each has a later record, or a frontier that excludes it. Pure.
#pragma once

#include <highwater/streams/application.h>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <span>

#include "streams/cuts/cut_report.h"
#include "streams/operators/task.h"
#include "streams/runtime/future_wait.h"
#include "streams/runtime/input_progress.h"
#include "streams/runtime/ordered_buffer.h"
#include "streams/runtime/probe_wait.h"
#include "streams/runtime/record_queue.h"
#include "streams/runtime/time_slice.h"

namespace highwater::streams {

struct TaskInput {
  // A record with a lower timestamp than the one before it.
  struct Descent {
    std::int64_t offset;
    std::int64_t timestamp;
  };

  kafka::Partition partition;
  std::string topic_id;
  std::size_t index = 0;      // among the subtopology's inputs
  std::int64_t fetched = -1;  // the consumer's position
  std::int64_t seen = -1;     // the highest `fetched`
  std::int64_t committed = -1;
  std::int64_t finished = -1;     // see Statement
  std::int64_t stated_seen = -1;  // at the last commit
  std::int64_t end = -1;          // as last listed; what a fetch reports says nothing about the other inputs
  std::int64_t lag = 0;           // of `fetched`, as the last fetch reported it
  bool is_paused = false;
  bool is_table = false;  // the stream's records of the same time must see its rows
  bool is_internal = false;
  bool passes_future = false;      // as in a table, a record from the future goes at once if it hides earlier ones
  bool is_stream = false;          // no table is made of it, so its outliers may go before their time
  bool is_jump = false;            // the prepared record is still to be compared with those after it
  bool has_writers = false;        // known ones, for which the task waits
  bool is_ignored = false;         // nothing waits for it, as the settings ask
  bool requires_order = false;     // see Graph::require_order()
  bool is_overdue = false;         // as is_ignored, after a timeout, until its frontier advances
  bool is_awaited = false;         // a record waits for it, so it must be read on
  bool kept_timestamp = false;     // the extractor gave the last record its own timestamp
  bool is_understated = false;     // the last statement was made before the first record had its order time
  std::int64_t last_time = -1;     // of the last record in the queue, if checks_future()
  std::int64_t last_current = -1;  // the offset of the last record there that was not from the future
  InputProgress progress;
  ProbeWait probes;
  RecordQueue queue;
  std::int64_t last_timestamp = -1;             // of the last record in it
  std::deque<Descent> descents;                 // those that no later one is below, so both members increase
  std::unique_ptr<OrderedBuffer> merge;         // replaces the queue if several tasks write the partition
  std::optional<std::int64_t> front_timestamp;  // set once the task has prepared the first record
  std::int64_t front_offset = 0;                // these two belong to it
  std::int64_t front_order_time = -1;
  // A tombstone has no value to extract a time from, so it is no later than the next row. These are the times of the
  // queued rows that follow tombstones, by offset.
  std::map<std::int64_t, std::int64_t> row_times;
  bool ends_with_tombstone = false;  // no row has been queued since one
  kafka::Received tombstone;         // the first record with its new timestamp
  // In a task that follows cuts, the partition seems to end at `end`, and `fetched` stops at the first early record.
  bool is_gated = false;
  RecordQueue early;            // what was fetched from `end` on
  std::int64_t available = -1;  // the last stable offset, as far as it is known
  std::int64_t observed = -1;   // the highest of those that a cut was asked for
  std::int64_t stir_at = 0;     // when to remind the writer of early records

  bool is_empty() const { return merge ? merge->is_empty() : queue.empty(); }
  bool must_read() const { return early.empty() && (merge ? is_awaited || merge->must_read() : queue.empty()); }
  bool has_read(std::int64_t offset) const { return merge ? merge->has_read(offset) : fetched >= offset; }
  std::int64_t position() const {
    if (merge) return merge->position();
    return queue.empty() ? fetched : queue.front().offset;
  }
  std::size_t bytes() const { return early.bytes() + (merge ? merge->bytes() : queue.bytes()); }
  std::int64_t known_end() const { return std::max(end, fetched + lag); }
  bool has_order_time() const { return front_timestamp && !is_jump; }
  bool has_news() const {
    return position() != committed || (seen != stated_seen && !is_empty()) || (is_understated && has_order_time());
  }
  bool has_unfetched() const { return fetched < known_end(); }
  bool will_fetch() const {
    constexpr std::size_t always_resumed_bytes = 64 << 10;  // with more, a paused partition may stay paused
    return !is_paused || queue.bytes() <= always_resumed_bytes;
  }
  // Whether the time of the first record depends on a row that is still being fetched.
  bool awaits_row() const {
    const bool lacks_row =
        ends_with_tombstone && row_times.empty() && fetched < end && !queue.empty() && !queue.front().value;
    return is_jump || (lacks_row && will_fetch());
  }
  bool checks_future() const { return is_table || passes_future; }
  void set_fetched(std::int64_t offset) {
    if (!early.empty()) offset = early.front().offset;
    fetched = offset;
    seen = std::max(seen, offset);
    if (merge) merge->advance(offset);
  }
  // Whether the consumer must continue elsewhere, which is then `fetched`.
  bool take_seek() {
    using Goal = OrderedBuffer::Goal;
    const auto offset = merge ? merge->take_seek(is_awaited ? Goal::frontier : Goal::head) : std::nullopt;
    fetched = offset.value_or(fetched);
    if (offset) early = {};
    return offset.has_value();
  }
  // Keeps the early records, and returns the others.
  std::span<const kafka::Received> pass_gate(std::span<const kafka::Received> records);
  void add_available(Ends& ends);
  // Discards the queue. The consumer must then continue at `fetched`.
  void set_merge(std::unique_ptr<OrderedBuffer> buffer);
  // Frees the records, to read them again later. Returns whether the consumer must then continue at `fetched`.
  bool unload();
};

class TaskInputs {
 public:
  enum class Outcome : std::uint8_t { waiting, has_more };
  enum class Need : std::uint8_t { nothing, records, observation, closed_window };
  struct Block {
    TaskInput* input = nullptr;
    Need need = Need::nothing;
  };
  // Order times, for a task that has processed all that its frontiers show.
  struct Drained {
    std::int64_t bound = max_time;  // no record that is on its way is earlier
    std::int64_t newest = -1;       // that its writers have reached
  };

  std::list<TaskInput> partitions;
  bool buffers_all = false;          // add() must not process
  std::int64_t max_lead = max_time;  // see max_lead()
  std::int64_t version_delay = 0;    // see version_delay()
  bool is_overdue = false;           // its records do not come, and the other tasks no longer wait for them

  // A task with one input processes what it can within the slice. Other records are buffered, or merged up to `limit`.
  void add(Task& task, TaskInput& input, std::span<const kafka::Received> records, std::size_t limit, TimeSlice slice);
  // Processes buffered records. One that fails the task stays buffered.
  Outcome process(Task& task, std::int64_t now, std::int64_t max_idle_ms, TimeSlice& slice, int max_records);
  // What process() and next_time() have met since the last clear_blocks().
  const Block& block() const { return block_; }
  bool needs_observation() const { return needs_observation_; }
  void clear_blocks();
  // When the wait of max.task.idle.ms for an input without records ends.
  std::optional<std::int64_t> idle_until(std::int64_t max_idle_ms) const {
    return idle_since_ ? std::optional(*idle_since_ + max_idle_ms) : std::nullopt;
  }
  std::optional<Drained> drained(const Task& task) const;
  Waiting waiting(const Task& task, const TaskInput& input) const;

  // As FutureWait::expire(), also for the merges. It also ends the waits for probes.
  bool expire_future(const Task& task, std::int64_t wall_clock, std::int64_t now, std::int64_t timeout_ms);
  // After a pause or a new assignment.
  void restart_timeout();

  // The timestamp of the next record; that of the last one while it is being fetched; max_time if none is known to
  // come.
  std::int64_t next_time(Task& task);
  bool awaits_fetch() const;

 private:
  // A record that wants to go.
  struct Candidate {
    std::int64_t epoch;
    std::int64_t time;
  };

  bool hides_current(const TaskInput& input) const;
  std::int64_t earliest_queued(const Task& task, const TaskInput& input) const;
  bool block_on(TaskInput& input, Need need);
  Need judge(const Task& task, const TaskInput& input, const Frontier& frontier, Candidate candidate) const;
  bool has_no_earlier_unseen(const Task& task, TaskInput& input, Candidate candidate);
  bool has_no_earlier(const Task& task, TaskInput& input, Candidate candidate);
  bool may_take_in_offset_order(const Task& task, TaskInput& input);
  void pass_future_row(TaskInput& input);
  void check_jump(Task& task, TaskInput& input) const;
  bool prepare_front(Task& task, TaskInput& input);
  bool may_process(const Task& task, const TaskInput& next, std::int64_t now, std::int64_t max_idle_ms);

  Block block_;
  bool needs_observation_ = false;
  std::optional<std::int64_t> idle_since_;
  FutureWait future_;
  std::int64_t horizon_ = max_time;  // later times are beyond any skew of clocks
  bool has_passed_future_row_ = false;
  bool has_reported_future_row_ = false;
};

}  // namespace highwater::streams
