// How a worker aligns its tasks in event time, and closes the windows of idle ones (docs/clients/streams.md).
#include <fmt/format.h>

#include <algorithm>

#include "streams/runtime/worker.h"

namespace highwater::streams {
namespace {

constexpr int coarse_run = 64;  // the readers of an ordered topic restore the exact order
constexpr std::int64_t min_idle_check_ms = 50;
constexpr std::int64_t max_idle_check_ms = 5'000;
constexpr std::int64_t clock_step_ms = 5'000;
constexpr std::int64_t max_ordered_lead_ms = 3'600'000;  // the brokers' default limit
constexpr std::string_view late_hint =
    "Records may now be processed out of timestamp order and be treated as late. To wait longer, raise "
    "highwater.time.order.timeout.ms";

}  // namespace

void Worker::start_time_order(OwnedTask& owned) {
  const Task& task = *owned.shared->task;
  owned.inputs.is_overdue = false;
  owned.inputs.buffers_all = !task.subtopology().ordered_outputs.empty() || is_aligned(task.options().subtopology);
  owned.idle_at.reset();
  note_activity(owned, monotonic_ms());
  restart_timeouts();
}

void Worker::restart_timeouts() {
  for (auto& [index, part] : parts_) part.alignment.restart_timeout();
  for (auto& [id, owned] : tasks_) {
    owned.inputs.restart_timeout();
    for (TaskInput& input : owned.inputs.partitions) input.probes.restart(monotonic_ms());
    owned.blocked_at.reset();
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

void Worker::process_aligned(std::int32_t subtopology, std::span<OwnedTask* const> tasks, std::int64_t now) {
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
    instance_.warn(
        fmt::format("Task {}_{} gets no records from the brokers, and the other tasks continue without it. {}",
                    subtopology, partition, late_hint));
}

// A record that is too far ahead for the repartition topics is filtered, skipped or fails the task. If it waited for
// its time, the rest of its partition would be late. The inputs of a join keep their order, which decides what matches.
void Worker::limit_ordered_time(OwnedTask& owned) {
  if (owned.shared->task->subtopology().ordered_outputs.empty() || owned.inputs.partitions.size() > 1) return;
  const std::lock_guard lock(owned.shared->mutex);
  Task& task = *owned.shared->task;
  std::int64_t latest = 0;
  for (const std::size_t topic : task.subtopology().ordered_outputs)
    latest = std::max(latest, writer_->latest_timestamp(topic));
  if (instance_.plan.graph.ignores_outliers) latest = std::min(latest, wall_clock_ms() + max_ordered_lead_ms);
  task.set_latest_ordered_time(latest);
}

void Worker::expire_future(OwnedTask& owned, std::int64_t now) {
  if (is_held()) return;
  const std::lock_guard lock(owned.shared->mutex);
  const Task& task = *owned.shared->task;
  if (!owned.inputs.expire_future(task, wall_clock_ms(), now, settings_.order_timeout_ms)) return;
  instance_.warn(fmt::format("Task {}_{} no longer holds back records with future timestamps. {}",
                             task.options().subtopology, task.options().partition, late_hint));
}

void Worker::note_activity(OwnedTask& owned, std::int64_t now) const {
  if (settings_.idle_close_ms > 0 && owned.shared->task->subtopology().closes_windows)
    owned.idle_at = now + settings_.idle_close_ms;
}

// If a task's last record was from the future and no task gets others, its event time follows the wall clock until it
// reaches that record's.
void Worker::follow_wall_clock() {
  if (!instance_.plan.graph.ignores_outliers || is_held()) return;
  const auto closes_windows = [](const auto& entry) { return entry.second.closes_windows; };
  if (std::ranges::none_of(instance_.plan.subtopologies, closes_windows)) return;
  for (auto& [id, owned] : tasks_) {
    Task& task = *owned.shared->task;
    if (owned.shared->role != Role::active || !task.watermark().follows_clock()) continue;
    const std::int64_t now = wall_clock_ms();
    const std::int64_t due = std::max({task.watermark().due().value_or(0), current_at_ + Watermark::patience_ms,
                                       owned.clock_followed_at + clock_step_ms});
    run_again_in(due > now ? due - now : clock_step_ms);
    if (due > now || obstacle_) continue;
    owned.clock_followed_at = now;
    observe_writers(id.subtopology);
    if (!ok()) return;
    const std::lock_guard lock(owned.shared->mutex);
    const std::optional<TaskInputs::Drained> drained = owned.inputs.drained(task);
    if (!drained) continue;
    task.advance_to(std::min(task.watermark().limit(now), drained->bound));
    has_uncommitted_work_ |= task.take_closed() || !task.subtopology().ordered_outputs.empty();
  }
}

void Worker::close_idle_windows() {
  if (settings_.idle_close_ms == 0 || is_held()) return;
  for (const auto& [subtopology, part] : parts_) {
    const std::int64_t now = monotonic_ms();
    const std::int64_t wall_clock = wall_clock_ms();
    bool has_observed = false;
    for (OwnedTask* owned : active_tasks(subtopology)) {
      if (owned->idle_at.value_or(max_time) <= now) {
        if (!obstacle_ && !std::exchange(has_observed, true)) observe_writers(subtopology);
        if (!ok()) return;
        close_idle_windows_of(*owned, wall_clock, now);
      }
      if (owned->idle_at) run_again_in(*owned->idle_at - now);
    }
  }
}

// No window closes that a record on its way, or a window of a task before this one, still belongs to.
void Worker::close_idle_windows_of(OwnedTask& owned, std::int64_t wall_clock, std::int64_t now) {
  const std::lock_guard lock(owned.shared->mutex);
  Task& task = *owned.shared->task;
  const std::optional<TaskInputs::Drained> drained = obstacle_ ? std::nullopt : owned.inputs.drained(task);
  const std::int64_t limit = wall_clock - settings_.idle_close_ms;
  const std::int64_t retry_ms = std::clamp((now - active_at_) / 4, min_idle_check_ms, max_idle_check_ms);
  owned.idle_at = task.close_windows(drained ? std::min(limit, drained->bound) : -1).transform([&](std::int64_t next) {
    return now + (next <= limit ? retry_ms : std::clamp<std::int64_t>(next - limit, min_idle_check_ms, INT32_MAX));
  });
  has_uncommitted_work_ |= task.take_closed();
}

}  // namespace highwater::streams
