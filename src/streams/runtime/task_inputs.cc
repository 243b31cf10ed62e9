#include "streams/runtime/task_inputs.h"

#include <algorithm>

namespace highwater::streams {
namespace {

// With fewer unprocessed records a task keeps up, and its readers do not wait for it.
constexpr std::int64_t min_backlog = 1'000;

void enqueue(Task& task, TaskInput& input, const kafka::Received& record, bool orders_tombstones) {
  input.queue.push(record);
  if (!orders_tombstones) return;
  if (!record.value) input.ends_with_tombstone = true;
  const std::int64_t time = record.value && input.ends_with_tombstone ? task.peek_time(input.index, record) : -1;
  if (time < 0) return;
  input.ends_with_tombstone = false;
  const kafka::Received& front = input.queue.front();
  if (input.row_times.empty() && !front.value && input.front_timestamp == front.timestamp)
    input.front_timestamp.reset();
  input.row_times.emplace(record.offset, time);
}

const kafka::Received& with_order(TaskInput& input, const kafka::Received& front) {
  input.row_times.erase(front.offset);
  if (front.value || input.row_times.empty()) return front;
  input.tombstone = front;
  input.tombstone.timestamp = std::min(front.timestamp, input.row_times.begin()->second);
  return input.tombstone;
}

}  // namespace

bool TaskInputs::prepare_front(Task& task, TaskInput& input) const {
  if (input.front_timestamp) return true;
  const kafka::Received* record = input.front();
  if (record != nullptr)
    input.front_timestamp = future_.order_of(task.prepare(input.index, with_order(input, *record)));
  return record != nullptr;
}

void TaskInputs::add(Task& task, TaskInput& input, std::span<const kafka::Received> records, std::size_t limit,
                     std::int64_t now, TimeSlice slice) {
  input.fetched = records.back().offset + 1;
  if (input.merge) return input.merge->add(records, limit, now);
  const bool orders_tombstones =
      (partitions.size() > 1 || !task.subtopology().ordered_outputs.empty()) && task.extracts_time(input.index);
  for (bool is_direct = !buffers_all && !orders_tombstones && partitions.size() == 1 && input.queue.empty();
       is_direct && !records.empty() && !task.error(); is_direct = !slice.is_over()) {
    task.prepare(input.index, records.front());
    task.process(input.index);
    if (!task.error()) records = records.subspan(1);
  }
  for (const kafka::Received& record : records) enqueue(task, input, record, orders_tombstones);
}

std::optional<TaskInputs::Outcome> TaskInputs::must_wait(const TaskInput& next, std::int64_t now,
                                                         std::int64_t max_idle_ms) {
  if (max_idle_ms < 0) return std::nullopt;
  bool has_empty = false;
  for (const TaskInput& input : partitions) {
    if (input.front_timestamp) continue;
    if (const auto awaited = input.merge ? input.merge->awaited_time() : std::nullopt) {
      if (awaited <= next.front_timestamp) return Outcome::waiting;
      continue;
    }
    if (input.fetched < input.end) return Outcome::waiting;
    has_empty = true;
  }
  if (!has_empty) {
    idle_since_.reset();
    return std::nullopt;
  }
  if (!idle_since_) idle_since_ = now;
  if (now - *idle_since_ < max_idle_ms) return Outcome::waiting;
  // This record is newer than the end offsets, so the empty partitions may have newer ones too.
  if (next.front()->offset >= next.end) return Outcome::needs_end_offsets;
  return std::nullopt;
}

TaskInputs::Outcome TaskInputs::process(Task& task, std::int64_t now, std::int64_t max_idle_ms, TimeSlice& slice,
                                        int max_records) {
  for (int count = 0; count < max_records && !task.error(); ++count) {
    TaskInput* next = nullptr;
    for (TaskInput& input : partitions)
      if (prepare_front(task, input) && (next == nullptr || input.front_timestamp < next->front_timestamp))
        next = &input;
    if (next == nullptr) {
      idle_since_.reset();
      return Outcome::waiting;
    }
    if (max_idle_ms >= 0 && std::ranges::any_of(partitions, &TaskInput::awaits_row)) return Outcome::waiting;
    if (partitions.size() > 1)
      if (const std::optional<Outcome> outcome = must_wait(*next, now, max_idle_ms)) return *outcome;
    task.process(next->index);
    if (task.error()) break;
    next->front_timestamp.reset();
    next->merge ? next->merge->pop() : next->queue.pop();
    if (slice.is_over()) break;
  }
  return Outcome::has_more;
}

bool TaskInputs::expire_future(const Task& task, std::int64_t wall_clock, std::int64_t now, std::int64_t timeout_ms) {
  bool ends = false;
  FutureWait::Times times{.processed = task.record_time(), .wall_clock = wall_clock};
  for (TaskInput& input : partitions) {
    if (input.merge && input.merge->expire_future(wall_clock, now)) ends = true;
    times.waiting = std::max(times.waiting, input.front_timestamp.value_or(-1));
  }
  if (!future_.expire(times, now, timeout_ms)) return ends;
  for (TaskInput& input : partitions)
    if (input.front_timestamp) input.front_timestamp = future_.order_of(*input.front_timestamp);
  return true;
}

std::int64_t TaskInputs::next_time(Task& task) {
  std::int64_t time = max_time;
  for (TaskInput& input : partitions) {
    if (prepare_front(task, input) && !input.awaits_row()) {
      time = std::min(time, input.front_timestamp.value_or(-1));
    } else if (const auto awaited = input.merge ? input.merge->awaited_time() : std::nullopt) {
      time = std::min(time, *awaited);
    } else if (input.has_unfetched()) {
      time = std::min(time, task.record_time());
    }
  }
  return time;
}

bool TaskInputs::awaits_fetch() const {
  return std::ranges::any_of(partitions, [](const TaskInput& input) {
    return (input.front() == nullptr && input.has_unfetched()) || input.awaits_row();
  });
}

WatermarkSchedule::Progress TaskInputs::progress(Task& task) {
  const std::int64_t time = next_time(task);
  WatermarkSchedule::Progress progress{.time = time == max_time ? task.record_time() : time};
  for (const TaskInput& input : partitions) {
    const std::int64_t position = input.position();
    progress.offsets += position + input.fetched;
    progress.has_backlog = progress.has_backlog || (input.merge && input.merge->has_writer_behind()) ||
                           input.known_end() - position >= min_backlog;
  }
  progress.has_input = progress.has_backlog || time != max_time;
  return progress;
}

}  // namespace highwater::streams
