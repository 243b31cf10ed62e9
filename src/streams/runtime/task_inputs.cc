#include "streams/runtime/task_inputs.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace highwater::streams {
namespace {

std::int64_t time_of(Task& task, const TaskInput& input, const kafka::Received& record) {
  return task.extracts_time(input.index) ? task.peek_time(input.index, record) : record.timestamp;
}

void note_descent(TaskInput& input, const kafka::Received& record) {
  std::deque<TaskInput::Descent>& descents = input.descents;
  while (!descents.empty() && descents.front().offset <= input.queue.front().offset) descents.pop_front();
  while (!descents.empty() && descents.back().timestamp >= record.timestamp) descents.pop_back();
  descents.push_back({record.offset, record.timestamp});
}

void enqueue(Task& task, TaskInput& input, const kafka::Received& record, bool orders_tombstones) {
  input.queue.push(record);
  if (std::exchange(input.last_timestamp, record.timestamp) > record.timestamp) note_descent(input, record);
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

bool goes_before(const TaskInput& input, const TaskInput& other) {
  return std::pair(input.front_timestamp, !input.is_table) < std::pair(other.front_timestamp, !other.is_table);
}

// It takes the order time of the records before it.
void pass_outlier(Task& task, TaskInput& input) {
  input.is_jump = false;
  input.front_timestamp = input.front_order_time = task.pass_outlier();
}

}  // namespace

// Whether the queue has a record behind the first that is not from the future.
bool TaskInputs::hides_current(const TaskInput& input) const {
  return input.queue.front().offset < input.last_current || (input.last_time >= 0 && input.last_time <= horizon_);
}

// No queued record will get a lower order time. The first tells that only if its time is right, and if it is known not
// to be from another writer than those behind it.
std::int64_t TaskInputs::earliest_queued(const Task& task, const TaskInput& input) const {
  if (input.front_timestamp) {
    if (input.front_timestamp > horizon_ && hides_current(input)) return -1;
    return input.is_jump ? task.watermark().time() : *input.front_timestamp;
  }
  if (task.extracts_time(input.index)) return -1;
  const kafka::Received& front = input.queue.front();
  const auto lowest = std::ranges::upper_bound(input.descents, front.offset, {}, &TaskInput::Descent::offset);
  return std::max<std::int64_t>(
      std::min(front.timestamp, lowest == input.descents.end() ? max_time : lowest->timestamp), -1);
}

Waiting TaskInputs::waiting(const Task& task, const TaskInput& input) const {
  if (input.merge) return input.merge->waiting();
  return {input.fetched, input.queue.empty() ? max_time : earliest_queued(task, input)};
}

void TaskInput::set_merge(std::unique_ptr<OrderedBuffer> buffer) {
  fetched = buffer ? buffer->position() : position();
  merge = std::move(buffer);
  queue = {};
  front_timestamp.reset();
  row_times.clear();
  descents.clear();
  ends_with_tombstone = is_jump = false;
}

std::span<const kafka::Received> TaskInput::pass_gate(std::span<const kafka::Received> records) {
  if (!is_gated) return records;
  const auto first_early =
      early.empty() ? std::ranges::lower_bound(records, end, {}, &kafka::Received::offset) : records.begin();
  for (auto record = first_early; record != records.end(); ++record) early.push(*record);
  return {records.begin(), first_early};
}

void TaskInput::add_available(Ends& ends) {
  observed = available;
  TopicEnds& of_topic = ends[partition.topic];
  of_topic.id = topic_id;
  of_topic.raise(partition.index, available);
}

bool TaskInput::unload() {
  const bool had_early = !std::exchange(early, {}).empty();
  if (merge) {
    merge->unload();
    front_timestamp.reset();
    return had_early;
  }
  // The task has already counted an outlier.
  if (queue.empty() || (front_timestamp && front_order_time >= 0)) return had_early;
  set_merge(nullptr);
  return true;
}

void TaskInputs::add(Task& task, TaskInput& input, std::span<const kafka::Received> records, std::size_t limit,
                     TimeSlice slice) {
  input.fetched = records.back().offset + 1;
  input.seen = std::max(input.seen, input.fetched);
  if (input.merge) {
    // A prepared row stays the first, so one from the future would hide these.
    const auto is_hidden = [&](const kafka::Received& record) { return time_of(task, input, record) <= horizon_; };
    if (input.checks_future() && input.front_timestamp > horizon_ && std::ranges::any_of(records, is_hidden)) {
      input.front_timestamp = -1;
      has_passed_future_row_ = has_passed_future_row_ || input.is_table;
    }
    return input.merge->add(records, limit);
  }
  const bool orders_tombstones =
      (partitions.size() > 1 || !task.subtopology().ordered_outputs.empty()) && task.extracts_time(input.index);
  if (!buffers_all && !orders_tombstones && partitions.size() == 1 && input.queue.empty() && !input.has_writers)
    records = records.subspan(task.process_all(input.index, records, [&slice] { return slice.is_over(); }));
  for (const kafka::Received& record : records) enqueue(task, input, record, orders_tombstones);
  if (!input.checks_future() || records.empty()) return;
  input.last_time = time_of(task, input, records.back());
  for (const kafka::Received& record : std::views::reverse(records)) {
    const std::int64_t time = &record == &records.back() ? input.last_time : time_of(task, input, record);
    if (time < 0 || time > horizon_) continue;
    input.last_current = record.offset;
    break;
  }
}

void TaskInputs::clear_blocks() {
  block_ = {};
  needs_observation_ = false;
  for (TaskInput& input : partitions) input.is_awaited = false;
}

// Returns whether nothing is needed.
bool TaskInputs::block_on(TaskInput& input, Need need) {
  input.is_awaited = need != Need::nothing;
  if (input.is_awaited) block_ = {&input, need};
  needs_observation_ = needs_observation_ || need > Need::records;
  return !input.is_awaited;
}

TaskInputs::Need TaskInputs::judge(const Task& task, const TaskInput& input, const Frontier& frontier,
                                   Candidate candidate) const {
  const bool is_earlier = (candidate.epoch <= frontier.epoch && candidate.time < frontier.time) ||
                          (candidate.epoch <= frontier.read && candidate.time < frontier.waiting);
  // The writers state the timestamps of their records, of which an extractor may take no notice.
  if (candidate.epoch > frontier.complete && (!is_earlier || task.extracts_time(input.index))) return Need::observation;
  if (max_lead == max_time || frontier.held == max_time) return Need::nothing;
  const std::int64_t held = frontier.held - std::max<std::int64_t>(version_delay - 1, 0);
  return candidate.time - held >= max_lead ? Need::closed_window : Need::nothing;
}

bool TaskInputs::has_no_earlier_unseen(const Task& task, TaskInput& input, Candidate candidate) {
  if (input.is_ignored || input.is_overdue) return true;
  // The writers have finished the cut.
  if (input.is_gated) return block_on(input, input.has_read(input.end) ? Need::nothing : Need::records);
  // Data that is loaded while the task runs may be older than the candidate.
  if (!input.has_writers && input.fetched < input.end && !input.merge) return block_on(input, Need::records);
  const Frontier* reached = input.progress.reached([&](std::int64_t end) { return input.has_read(end); });
  if (reached != nullptr && judge(task, input, *reached, candidate) == Need::nothing)
    return block_on(input, Need::nothing);
  const std::optional<Frontier>& latest = input.progress.latest();
  return block_on(input, latest ? std::max(judge(task, input, *latest, candidate), Need::records) : Need::observation);
}

// For an input without a prepared record. It may have one that cannot go yet.
bool TaskInputs::has_no_earlier(const Task& task, TaskInput& input, Candidate candidate) {
  if (input.is_empty()) return has_no_earlier_unseen(task, input, candidate);
  if (input.merge) {
    const std::optional<OrderedBuffer::Head> head = input.merge->peek();
    if (!head) return input.is_ignored || block_on(input, Need::records);
    return std::min(head->time, head->timestamp) > candidate.time && has_no_earlier_unseen(task, input, candidate);
  }
  const std::optional<Frontier>& latest = input.progress.latest();
  if (!latest || latest->is_mixed || earliest_queued(task, input) <= candidate.time) return false;
  return input.will_fetch() ? has_no_earlier_unseen(task, input, candidate)
                            : judge(task, input, *latest, candidate) == Need::nothing;
}

// Only the writers' commits show whether one of them has written to the partition of another.
bool TaskInputs::may_take_in_offset_order(const Task& task, TaskInput& input) {
  if (!input.has_writers || input.is_internal || input.is_ignored || input.is_overdue) return true;
  const std::optional<Frontier>& latest = input.progress.latest();
  if (!latest) return block_on(input, Need::observation);
  if (!latest->may_mix) return true;
  const kafka::Received& front = input.queue.front();
  const std::int64_t time = front.timestamp > horizon_ && hides_current(input) ? -1 : front.timestamp;
  return judge(task, input, *latest, {input.progress.epoch_of(front.offset), time}) != Need::observation ||
         block_on(input, Need::observation);
}

// A row from the future would hide the updates of all other keys behind it from the stream.
void TaskInputs::pass_future_row(TaskInput& input) {
  if (input.front_timestamp <= horizon_ || input.merge || !hides_current(input)) return;
  input.front_timestamp = -1;
  input.is_jump = false;
  has_passed_future_row_ = has_passed_future_row_ || input.is_table;
}

// Compares the prepared record with those after it, unless they are still to come.
void TaskInputs::check_jump(Task& task, TaskInput& input) const {
  const std::int64_t time = input.front_timestamp.value_or(-1);
  const std::size_t queued = input.queue.size(), known = queued + input.early.size();
  const bool lacks_probes = (input.lag > 0 && known <= outlier_probes.back()) ||
                            (time <= horizon_ && input.probes.waits(known, time, input.last_time));
  if (lacks_probes && input.will_fetch()) return;
  input.is_jump = false;
  std::vector<Header> headers;
  const auto time_at = [&](std::size_t distance) {
    if (distance >= known) return std::int64_t{-1};
    return time_of(task, input,
                   distance < queued ? input.queue.at(distance, headers) : input.early.at(distance - queued, headers));
  };
  if (is_outlier(time, time_at)) pass_outlier(task, input);
}

bool TaskInputs::prepare_front(Task& task, TaskInput& input) {
  if (input.is_jump) check_jump(task, input);
  if (input.front_timestamp) return true;
  input.front_order_time = -1;
  bool hides_rows = false;
  if (input.merge) {
    const std::optional<OrderedBuffer::Head> head = input.merge->peek();
    if (!head) return false;
    if (input.checks_future() && head->timestamp > horizon_) {
      // While it is not prepared, the stream waits for earlier rows, which can still overtake it.
      const auto is_current = [this](const TaskInput& other) {
        return !other.is_table && other.front_timestamp && other.front_timestamp <= horizon_;
      };
      if (input.is_table && head->time > horizon_ && std::ranges::any_of(partitions, is_current)) return false;
      hides_rows = head->time < 0;
    }
    if (input.merge->has_gap() &&
        !has_no_earlier_unseen(task, input, {input.progress.epoch_of(head->offset), head->time}))
      return false;
    input.front_order_time = input.is_internal ? head->time : -1;
  } else if (input.queue.empty() || !may_take_in_offset_order(task, input)) {
    return false;
  }
  const kafka::Received& record = input.merge ? input.merge->front() : with_order(input, input.queue.front());
  input.front_offset = record.offset;
  const std::int64_t timestamp = task.prepare(input.index, record);
  if (timestamp >= 0 && record.value) input.kept_timestamp = timestamp == record.timestamp;
  input.front_timestamp = hides_rows ? -1 : future_.order_of(timestamp);
  // Its writer has not held it back, and it would hide the records behind it.
  if (input.passes_future && input.front_timestamp > horizon_ && input.front_order_time >= 0)
    input.front_timestamp = std::min(future_.order_of(timestamp), input.front_order_time);
  has_passed_future_row_ = has_passed_future_row_ || (hides_rows && input.is_table);
  const bool jumps = input.is_stream && task.jumps(input.index, timestamp);
  input.is_jump = jumps && !input.merge;
  pass_future_row(input);
  if (const std::optional<Frontier>& latest = input.progress.latest();
      jumps && timestamp <= horizon_ && !task.extracts_time(input.index) && latest &&
      latest->shows_outlier(input.progress.epoch_of(record.offset), timestamp))
    pass_outlier(task, input);
  if (input.is_jump) check_jump(task, input);
  return true;
}

bool TaskInputs::may_process(const Task& task, const TaskInput& next, std::int64_t now, std::int64_t max_idle_ms) {
  bool has_idle_source = false;
  for (TaskInput& input : partitions) {
    const auto candidate = [&] {
      return Candidate{next.progress.epoch_of(next.front_offset), next.front_timestamp.value_or(-1)};
    };
    // A record from the future says nothing about those that are on their way behind it.
    const bool may_hide = input.passes_future && input.front_timestamp > horizon_ && next.front_timestamp <= horizon_ &&
                          (input.merge || input.will_fetch());
    if (may_hide && !has_no_earlier_unseen(task, input, candidate())) return false;
    if (input.front_timestamp) continue;
    if (!has_no_earlier(task, input, candidate())) return false;
    has_idle_source = has_idle_source || (!input.has_writers && !input.is_gated);
  }
  if (!has_idle_source || max_idle_ms <= 0) {
    idle_since_.reset();
    return true;
  }
  if (!idle_since_) idle_since_ = now;
  return now - *idle_since_ >= max_idle_ms;
}

TaskInputs::Outcome TaskInputs::process(Task& task, std::int64_t now, std::int64_t max_idle_ms, TimeSlice& slice,
                                        int max_records) {
  for (int count = 0; count < max_records && !task.error(); ++count) {
    if (task.has_deferred_work()) break;
    TaskInput* next = nullptr;
    for (const bool is_table : {false, true})
      for (TaskInput& input : partitions)
        if (input.is_table == is_table && prepare_front(task, input) && (next == nullptr || goes_before(input, *next)))
          next = &input;
    if (next == nullptr) {
      idle_since_.reset();
      return Outcome::waiting;
    }
    if (max_idle_ms >= 0 && std::ranges::any_of(partitions, &TaskInput::awaits_row)) return Outcome::waiting;
    if (partitions.size() > 1 && !may_process(task, *next, now, max_idle_ms)) return Outcome::waiting;
    task.process(next->index, next->front_order_time);
    if (task.error()) break;
    block_ = {};
    next->front_timestamp.reset();
    next->is_jump = false;
    next->merge ? next->merge->pop() : next->queue.pop();
    if (slice.is_over()) break;
  }
  return Outcome::has_more;
}

std::optional<TaskInputs::Drained> TaskInputs::drained(const Task& task) const {
  if (task.has_deferred_work()) return std::nullopt;
  Drained times;
  for (const TaskInput& input : partitions) {
    const std::optional<Frontier>& latest = input.progress.latest();
    if (!input.is_empty() || !latest || input.position() < latest->end) return std::nullopt;
    const std::int64_t disorder = task.plan().graph.topics[task.subtopology().inputs[input.index]].disorder;
    const auto order_time = [&](std::int64_t time) {
      return time < 0 || (task.extracts_time(input.index) && !input.kept_timestamp)
                 ? -1
                 : std::min(time, max_timestamp) + std::min(disorder, max_timestamp / 2);
    };
    // What a filter has dropped closes no window, but it shows that a sort has nothing to wait for.
    times.newest = std::max(times.newest, order_time(task.subtopology().only_sorts ? latest->passed : latest->newest));
    if (input.is_overdue) continue;
    times.bound = std::min({times.bound, latest->held, latest->time == max_time ? max_time : order_time(latest->time)});
  }
  return times;
}

bool TaskInputs::expire_future(const Task& task, std::int64_t wall_clock, std::int64_t now, std::int64_t timeout_ms) {
  horizon_ = wall_clock + max_clock_skew_ms;
  for (TaskInput& input : partitions) {
    pass_future_row(input);
    input.probes.expire(now);
  }
  bool ends = has_passed_future_row_ && !std::exchange(has_reported_future_row_, true);
  FutureWait::Times times{.processed = task.record_time(), .wall_clock = wall_clock};
  for (TaskInput& input : partitions) {
    if (input.merge && input.merge->expire_future(wall_clock, now, timeout_ms)) ends = true;
    times.waiting = std::max(times.waiting, input.front_timestamp.value_or(-1));
  }
  if (!future_.expire(times, now, timeout_ms)) return ends;
  for (TaskInput& input : partitions)
    if (input.front_timestamp) input.front_timestamp = future_.order_of(*input.front_timestamp);
  return true;
}

void TaskInputs::restart_timeout() {
  future_.restart();
  for (TaskInput& input : partitions)
    if (input.merge) input.merge->restart_timeout();
}

std::int64_t TaskInputs::next_time(Task& task) {
  std::int64_t time = max_time;
  for (TaskInput& input : partitions) {
    if (prepare_front(task, input) && !input.awaits_row()) {
      time = std::min(time, input.front_timestamp.value_or(-1));
    } else if (input.has_unfetched()) {
      time = std::min(time, task.record_time());
    }
  }
  return time;
}

bool TaskInputs::awaits_fetch() const {
  return std::ranges::any_of(partitions, [](const TaskInput& input) {
    return (input.must_read() && input.has_unfetched()) || input.awaits_row();
  });
}

}  // namespace highwater::streams
