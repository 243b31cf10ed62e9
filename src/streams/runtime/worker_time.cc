// How a worker keeps its tasks in the order of event time, and closes the windows of idle ones (docs/streams.md).
#include <fmt/format.h>

#include <algorithm>

#include "foundation/base/try.h"
#include "streams/runtime/worker.h"

namespace highwater::streams {
namespace {

constexpr std::int64_t min_watermark_interval_ms = 50;
constexpr std::int64_t watermarks_per_ms = 20;  // of all tasks that write a topic
constexpr int coarse_run = 64;                  // the readers of an ordered topic restore the exact order
constexpr std::int64_t min_idle_check_ms = 50;
constexpr std::int64_t max_idle_check_ms = 5'000;
constexpr std::int64_t idle_margin_ms = 1'000;  // for the check of another instance
constexpr std::string_view late_hint = "Its records may now be late: see highwater.time.order.timeout.ms";

// Cursors count unless the group's offset was moved back.
RepartitionMerge::Cursors saved_cursors(const SharedTask& shared, const TaskInput& input) {
  const Positions saved = decode_positions(shared.stores().front()->inputs().value_or("")).value_or(Positions());
  const auto own = saved.find(input.partition);
  RepartitionMerge::Cursors cursors;
  if (own == saved.end() || own->second.topic_id != input.topic_id || own->second.offset > input.fetched)
    return cursors;
  const std::string name = cursor_topic(input.partition);
  for (const auto& [lane, position] : saved)
    if (lane.topic == name) cursors[lane.index] = position.offset;
  return cursors;
}

}  // namespace

void Worker::start_time_order(OwnedTask& owned) {
  const std::int64_t now = monotonic_ms();
  const Plan& plan = instance_.plan;
  const Task& task = *owned.shared->task;
  const Subtopology& part = task.subtopology();
  const std::int64_t max_idle_ms = std::max<std::int64_t>(settings_.max_idle_ms, 0);
  for (TaskInput& input : owned.inputs.partitions) {
    const std::optional<std::int32_t> writer = plan.graph.topics[part.inputs[input.index]].ordered_writer;
    if (!writer) continue;
    const Result<std::int64_t> start = consumer_->position(input.partition);
    if (!ok(start)) return;
    input.fetched = *start;
    const RepartitionMerge::Options options{task_count(plan.subtopologies.at(*writer), topics_), group_.generation(),
                                            settings_.order_timeout_ms, max_idle_ms};
    input.merge = std::make_unique<RepartitionMerge>(options, *start, saved_cursors(*owned.shared, input), now);
  }
  std::int64_t pairs = 0;
  for (const std::size_t topic : part.ordered_outputs)
    pairs += std::int64_t{task_count(part, topics_)} * topics_.topics[topic].partitions;
  if (pairs > 0)
    owned.watermarks.emplace(
        WatermarkSchedule::Options{task.options().partition, group_.generation(),
                                   std::max(pairs / watermarks_per_ms, min_watermark_interval_ms), max_idle_ms},
        now);
  owned.inputs.is_overdue = false;
  owned.inputs.buffers_all = owned.watermarks || is_aligned(task.options().subtopology);
  owned.idle_at.reset();
  note_activity(owned, now);
  restart_timeouts();
}

void Worker::restart_timeouts() {
  for (auto& [index, part] : parts_) part.alignment.restart_timeout();
  for (const auto& [partition, entry] : active_inputs_) {
    entry.first->inputs.restart_timeout();
    if (entry.second->merge) entry.second->merge->restart_timeout();
  }
}

bool Worker::is_aligned(std::int32_t subtopology) {
  const Subtopology& part = instance_.plan.subtopologies.at(subtopology);
  // The readers of a repartition topic follow its writers.
  const auto is_internal = [this](std::size_t topic) { return instance_.plan.graph.topics[topic].is_internal; };
  return settings_.order_timeout_ms > 0 && task_count(part, topics_) > 1 &&
         (!part.ordered_outputs.empty() || (part.has_stream_sink && parts_[subtopology].spread.may_mix())) &&
         std::ranges::none_of(part.inputs, is_internal);
}

// Returns whether a task needs end offsets.
bool Worker::process_aligned(std::int32_t subtopology, std::span<OwnedTask* const> tasks, std::int64_t now) {
  std::vector<TaskAlignment::Member> members;
  std::vector<std::unique_lock<std::mutex>> locks;  // no other thread holds two
  for (OwnedTask* owned : tasks) {
    locks.emplace_back(owned->shared->mutex);
    members.push_back({owned->shared->task.get(), &owned->inputs});
  }
  const Subtopology& part = instance_.plan.subtopologies.at(subtopology);
  const TaskAlignment::Outcome outcome = parts_[subtopology].alignment.process(
      members, {part.has_stream_sink ? 1 : coarse_run, settings_.max_idle_ms, settings_.order_timeout_ms}, now,
      time_slice());
  if (outcome.has_more) run_again_in(0);
  if (outcome.deadline) run_again_in(*outcome.deadline - now);
  for (const std::int32_t partition : outcome.overdue)
    instance_.warn(fmt::format("Task {}_{} gets no records from the brokers, and the others continue without it. {}",
                               subtopology, partition, late_hint));
  return outcome.needs_end_offsets;
}

void Worker::refresh_lags(OwnedTask& owned) {
  for (TaskInput& input : owned.inputs.partitions)
    if (owned.inputs.buffers_all || input.merge) input.lag = consumer_->lag(input.partition).value_or(0);
}

// A record that is too far ahead for the repartition topics is filtered, skipped or fails the task. If it waited for
// its time, the rest of its partition would be late. The inputs of a join keep their order, which decides what matches.
void Worker::limit_ordered_time(OwnedTask& owned) {
  if (!owned.watermarks || owned.inputs.partitions.size() > 1) return;
  const std::lock_guard lock(owned.shared->mutex);
  Task& task = *owned.shared->task;
  std::int64_t latest = 0;
  for (const std::size_t topic : task.subtopology().ordered_outputs)
    latest = std::max(latest, writer_->latest_timestamp(topic));
  task.set_latest_ordered_time(latest);
}

void Worker::expire_future(OwnedTask& owned, std::int64_t now) {
  if (is_paused_) return;
  const std::lock_guard lock(owned.shared->mutex);
  const Task& task = *owned.shared->task;
  if (!owned.inputs.expire_future(task, wall_clock_ms(), now, settings_.order_timeout_ms)) return;
  instance_.warn(fmt::format("Task {}_{} no longer holds back records from the future. {}", task.options().subtopology,
                             task.options().partition, late_hint));
}

void Worker::send_watermark(OwnedTask& owned, std::int64_t now) {
  if (!owned.watermarks) return;
  const std::lock_guard lock(owned.shared->mutex);
  Task& task = *owned.shared->task;
  // Input accumulates during a pause, and the first task that resumes must not overtake this one.
  const WatermarkSchedule::Progress progress =
      is_paused_ ? WatermarkSchedule::Progress{task.record_time(), 0, true, true} : owned.inputs.progress(task);
  if (task.error()) return;
  if (const std::optional<WriterTime> watermark = owned.watermarks->next(progress, now)) {
    owned.output->send_watermark(*watermark);
    has_uncommitted_work_ = true;
  }
  if (const std::optional<std::int64_t> due = owned.watermarks->due()) run_again_in(*due - now);
}

void Worker::serve_merges() {
  const std::int64_t now = monotonic_ms();
  for (const auto& [partition, entry] : active_inputs_) {
    TaskInput& input = *entry.second;
    if (!input.merge || is_paused_) continue;
    const std::optional<std::int64_t> before = input.merge->deadline();
    const std::vector<std::int32_t> silent = input.merge->expire(now, input.known_end());
    if (!silent.empty())
      instance_.warn(fmt::format("{}-{} has got nothing from the task of partition {} for {} ms. {}", partition.topic,
                                 partition.index, fmt::join(silent, ", "), settings_.order_timeout_ms, late_hint));
    // A deadline that has passed waits for a fetch, which wakes the worker.
    const std::optional<std::int64_t> deadline = input.merge->deadline();
    if (deadline > now) run_again_in(*deadline - now);
    if (before && before <= now && deadline != before) run_again_in(0);
    if (const std::optional<std::int64_t> offset = input.merge->take_seek()) {
      if (!ok(consumer_->seek_to(partition, {input.topic_id, *offset}))) return;
      input.fetched = *offset;
      run_again_in(0);
    }
  }
}

void Worker::note_activity(OwnedTask& owned, std::int64_t now) const {
  const Subtopology& part = owned.shared->task->subtopology();
  if (settings_.idle_close_ms == 0 || !part.closes_windows) return;
  owned.idle_at = now + settings_.idle_close_ms;
  owned.idle_waits = part.closing_depth;
}

// The topics are checked one after another, writers first, so that records on their way between two are not missed.
Result<bool> Worker::has_read_all(IdleCheck& check) {
  HW_ASSIGN(const kafka::Offsets committed,
            check.admin.group_offsets(settings_.application_id, kafka::Admin::Pending::ignore));
  const auto is_read = [&](const auto& end) {
    return end.second <= (committed.contains(end.first) ? committed.at(end.first) : 0);
  };
  while (std::ranges::all_of(check.ends, is_read)) {
    if (check.next_topic == topics_.topics.size()) return true;
    const auto reads_topic = [&](const auto& entry) {
      return entry.first != global_subtopology && std::ranges::count(entry.second.inputs, check.next_topic) > 0;
    };
    const ClusterTopic& topic = topics_.topics[check.next_topic];
    if (std::ranges::any_of(instance_.plan.subtopologies, reads_topic)) {
      kafka::Partitions partitions;
      for (std::int32_t index = 0; index < topic.partitions; ++index) partitions.insert({topic.name, index});
      for (const auto& [partition, end] : check.admin.list_offsets(partitions, kafka::latest)) {
        HW_ASSIGN(check.ends[partition], end);
      }
    }
    ++check.next_topic;
  }
  return false;
}

void Worker::close_idle_windows() {
  if (settings_.idle_close_ms == 0) return;
  const std::int64_t now = monotonic_ms();
  std::int64_t first_due = max_time;
  for (const auto& [id, owned] : tasks_)
    if (owned.shared->role == Role::active) first_due = std::min(first_due, owned.idle_at.value_or(max_time));
  if (is_paused_ || obstacle_ || first_due > now) {
    idle_check_.reset();
    if (first_due > now && first_due != max_time) run_again_in(first_due - now);
    if (obstacle_) run_again_in(max_idle_check_ms);
    return;
  }
  if (!idle_check_) {
    Result<kafka::Admin> admin = kafka::Admin::open(settings_.impatient_admin, instance_.runtime);
    if (!ok(admin)) return;
    idle_check_ = IdleCheck{std::move(*admin), now, wall_clock_ms(), now};
  }
  IdleCheck& check = *idle_check_;
  if (now < check.due) return run_again_in(check.due - now);
  const Result<bool> is_read = has_read_all(check);
  if (!is_read && !is_read.error().is_transient()) ok(is_read);
  if (!is_read.value_or(false)) {
    const std::int64_t delay = std::clamp((monotonic_ms() - check.began_at) / 4, min_idle_check_ms, max_idle_check_ms);
    check.due = monotonic_ms() + delay;
    return run_again_in(delay);
  }
  close_due_windows(check);
  idle_check_.reset();
  run_again_in(0);
}

// What one task emits here may belong to the windows of a later one. So a check serves only the depth that was due
// first, and a later task first gives those before it, on any instance, the time to become idle.
void Worker::close_due_windows(const IdleCheck& check) {
  const auto turn_of = [](const auto& entry) {
    const OwnedTask& owned = entry.second;
    return std::pair(owned.shared->role == Role::active ? owned.idle_at.value_or(max_time) : max_time,
                     owned.shared->task->subtopology().closing_depth);
  };
  const int depth = turn_of(*std::ranges::min_element(tasks_, {}, turn_of)).second;
  const std::int64_t limit = check.wall_clock - settings_.idle_close_ms;
  for (auto& entry : tasks_) {
    if (const auto [due, own_depth] = turn_of(entry); due > check.began_at || own_depth != depth) continue;
    OwnedTask& owned = entry.second;
    if (owned.idle_waits > 0) {
      --owned.idle_waits;
      owned.idle_at = monotonic_ms() + settings_.idle_close_ms + settings_.commit_interval_ms + idle_margin_ms;
      continue;
    }
    const std::lock_guard lock(owned.shared->mutex);
    owned.idle_at = owned.shared->task->close_windows(limit).transform([&](std::int64_t next) {
      return check.began_at + std::clamp<std::int64_t>(next - limit, min_idle_check_ms, INT32_MAX);
    });
    has_uncommitted_work_ = true;
  }
  // The next check must find the results on the brokers.
  const auto is_later = [&](const auto& entry) { return entry.second.closing_depth > depth; };
  if (std::ranges::any_of(instance_.plan.subtopologies, is_later)) commit();
}

}  // namespace highwater::streams
