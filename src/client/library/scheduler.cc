#include "client/library/scheduler.h"

#include <algorithm>

namespace highwater::kafka {

Scheduler::TaskId Scheduler::add() {
  tasks_.emplace(next_id_, Task{});
  return next_id_++;
}

void Scheduler::enqueue(TaskId id, Task& task, Instant now) {
  cancel_timer(id, task);
  task.queued = queue_.insert(queue_.end(), {id, now});
}

void Scheduler::cancel_timer(TaskId id, Task& task) {
  if (task.timer) timers_.erase({*task.timer, id});
  task.timer.reset();
}

void Scheduler::wake(TaskId id, Instant now) {
  const auto found = tasks_.find(id);
  if (found == tasks_.end()) return;
  Task& task = found->second;
  if (task.thread) {
    task.is_woken = true;
  } else if (!task.queued) {
    enqueue(id, task, now);
  }
}

void Scheduler::remove(TaskId id) {
  const auto found = tasks_.find(id);
  if (found == tasks_.end()) return;
  Task& task = found->second;
  task.is_removed = true;
  if (task.thread) return;
  if (task.queued) queue_.erase(*task.queued);
  cancel_timer(id, task);
  tasks_.erase(found);
}

std::optional<Scheduler::ThreadId> Scheduler::thread_of(TaskId id) const {
  const auto found = tasks_.find(id);
  return found == tasks_.end() ? std::nullopt : found->second.thread;
}

void Scheduler::advance(Instant now) {
  while (!timers_.empty() && timers_.begin()->first <= now) {
    const TaskId id = timers_.begin()->second;
    enqueue(id, tasks_.at(id), now);
  }
  const auto is_recent = [&](ThreadId id) { return now < threads_.at(id).since + long_step; };
  const auto first_recent = std::ranges::find_if(recent_, is_recent);
  allowance_ += static_cast<std::size_t>(first_recent - recent_.begin());
  recent_.erase(recent_.begin(), first_recent);
  if (queue_.empty()) allowance_ = short_waits_max;
}

Instant Scheduler::new_thread_at() const {
  const Duration delay = threads_.size() < limits_.active_threads ? Duration{} : extra_thread_delay;
  return std::max(queue_.front().since + delay, no_new_thread_until_);
}

std::optional<Scheduler::Assignment> Scheduler::next_assignment(Instant now) {
  advance(now);
  if (queue_.empty() || active_ >= limits_.active_threads || !has_allowance() || !has_thread_left())
    return std::nullopt;
  if (idle_.empty() && now < new_thread_at()) return std::nullopt;
  const Assignment assignment{queue_.front().task, idle_.empty() ? next_id_++ : idle_.back(), idle_.empty()};
  if (!idle_.empty()) idle_.pop_back();
  queue_.pop_front();
  Task& task = tasks_.at(assignment.task);
  task.queued.reset();
  task.thread = assignment.thread;
  threads_[assignment.thread] = {.task = assignment.task, .since = now};
  recent_.push_back(assignment.thread);
  ++active_;
  return assignment;
}

void Scheduler::set_phase(ThreadId id, Phase phase) {
  Thread& thread = threads_.at(id);
  if (thread.is_active()) --active_;
  thread.phase = phase;
  thread.cpu_time.reset();
  if (thread.is_active()) ++active_;
}

Scheduler::TaskId Scheduler::end_step(ThreadId id) {
  const Thread& thread = threads_.at(id);
  if (thread.is_active()) --active_;
  std::erase(recent_, id);
  tasks_.at(thread.task).thread.reset();
  return thread.task;
}

void Scheduler::start_failed(ThreadId id, Instant now) {
  const TaskId task = end_step(id);
  tasks_.at(task).queued = queue_.insert(queue_.begin(), {task, now});
  threads_.erase(id);
  no_new_thread_until_ = now + long_step;
}

void Scheduler::finish(ThreadId id, Instant again, Instant now) {
  advance(now);  // timers that are due come before this task's next step
  const TaskId task_id = end_step(id);
  allowance_ -= std::min<std::size_t>(allowance_ - short_waits_max, 2);
  threads_.at(id) = {.since = now};
  idle_.push_back(id);
  Task& task = tasks_.at(task_id);
  if (task.is_removed) {
    tasks_.erase(task_id);
  } else if (std::exchange(task.is_woken, false) || again <= now) {
    enqueue(task_id, task, now);
  } else if (again != Instant::never()) {
    task.timer = again;
    timers_.emplace(again, task_id);
  }
}

void Scheduler::find_stalled(Instant now, const std::function<Duration(ThreadId)>& cpu_time) {
  if (queue_.empty() || active_ < limits_.active_threads || now < searched_at_ + stall_interval) return;
  const Duration elapsed = now - std::exchange(searched_at_, now);
  for (auto& [id, thread] : threads_) {
    if (!thread.is_active()) continue;
    const Duration used = cpu_time(id);
    const bool waits = thread.cpu_time && (used - *thread.cpu_time) * 100 < elapsed;
    thread.cpu_time = used;
    thread.is_stalled = waits || thread.since + active_max <= now;
    if (thread.is_stalled) --active_;
  }
}

std::optional<Scheduler::ThreadId> Scheduler::next_retired(Instant now) {
  if (idle_.empty() || now < threads_.at(idle_.front()).since + idle_max) return std::nullopt;
  const ThreadId id = idle_.front();
  idle_.erase(idle_.begin());
  threads_.erase(id);
  return id;
}

Instant Scheduler::next_deadline() const {
  Instant deadline = timers_.empty() ? Instant::never() : timers_.begin()->first;
  if (!idle_.empty()) deadline = std::min(deadline, threads_.at(idle_.front()).since + idle_max);
  if (queue_.empty() || !has_thread_left()) return deadline;
  if (active_ >= limits_.active_threads) return std::min(deadline, searched_at_ + stall_interval);
  if (!has_allowance()) return std::min(deadline, threads_.at(recent_.front()).since + long_step);
  return std::min(deadline, new_thread_at());
}

}  // namespace highwater::kafka
