// Feeds a task from its partitions in the order of their timestamps. While one has no buffered records, the others wait
// until an end offset, listed after their records were written, shows that it has none on the brokers either. Pure.
#pragma once

#include <highwater/streams/application.h>

#include <cstdint>
#include <list>
#include <optional>
#include <span>

#include "streams/operators/task.h"
#include "streams/runtime/record_queue.h"
#include "streams/runtime/time_slice.h"

namespace highwater::streams {

struct TaskInput {
  kafka::Partition partition;
  std::string topic_id;
  std::size_t index = 0;      // among the subtopology's inputs
  std::int64_t fetched = -1;  // the consumer's position
  std::int64_t committed = -1;
  std::int64_t end = -1;  // as last listed; what a fetch reports says nothing about the other inputs
  bool is_paused = false;
  RecordQueue queue;
  std::optional<std::int64_t> front_timestamp;  // set once the task has prepared the first record

  std::int64_t position() const { return queue.empty() ? fetched : queue.front().offset; }
};

class TaskInputs {
 public:
  enum class Outcome : std::uint8_t { waiting, needs_end_offsets, has_more };

  std::list<TaskInput> partitions;

  // A task with one input processes what it can within the slice. Other records are buffered.
  void add(Task& task, TaskInput& input, std::span<const kafka::Received> records, TimeSlice slice);
  // Processes a limited number of buffered records.
  Outcome process(Task& task, std::int64_t now, std::int64_t max_idle_ms, TimeSlice slice);
  // When the wait of max.task.idle.ms for an input without records ends.
  std::optional<std::int64_t> idle_until(std::int64_t max_idle_ms) const {
    return idle_since_ ? std::optional(*idle_since_ + max_idle_ms) : std::nullopt;
  }

 private:
  std::optional<Outcome> must_wait(const TaskInput& next, std::int64_t now, std::int64_t max_idle_ms);

  std::optional<std::int64_t> idle_since_;
};

}  // namespace highwater::streams
