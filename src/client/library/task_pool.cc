#include "client/library/task_pool.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/foundation/base/check.h"
#include "common/foundation/base/reader_share.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/start_thread.h"
#include "common/io/linux/thread_cpu_time.h"

namespace highwater::kafka {
namespace {

Instant next_step_at(Instant now, Milliseconds delay) {
  constexpr Milliseconds longest = std::chrono::hours(24 * 365 * 100);  // nanoseconds must not overflow
  return delay > longest ? Instant::never() : now + Duration::from_ms(std::max(delay, Task::at_once).count());
}

// Not a thread_local: the code is compiled for executables, whose access to one does not link into a shared library.
pthread_key_t worker_key() {
  static const pthread_key_t key = [] {
    pthread_key_t created{};
    HW_CHECK(pthread_key_create(&created, nullptr) == 0);
    return created;
  }();
  return key;
}

}  // namespace

std::shared_ptr<TaskPool> TaskPool::start(Scheduler::Limits limits) {
  std::shared_ptr<TaskPool> pool(new TaskPool(limits));
  return io::start_thread(pool->timer_thread_, enter_timer, pool.get()) ? pool : nullptr;
}

void TaskPool::shut_down() {
  Lock lock(mutex_);
  is_shut_down_ = true;
  deadline_changed_.notify_one();
  lock.unlock();
  pthread_join(timer_thread_, nullptr);
  lock.lock();
  while (!workers_.empty()) end_worker(workers_.begin()->first, lock);
}

// -- Tasks

TaskPool::TaskId TaskPool::add(Task::Step step) {
  const Lock lock(mutex_);
  const TaskId id = scheduler_.add();
  steps_[id].step = std::move(step);
  return id;
}

void TaskPool::wake(TaskId id) {
  const Lock lock(mutex_);
  const Instant now = io::read_monotonic();
  scheduler_.wake(id, now);
  dispatch(now);
}

void TaskPool::stop(TaskId id) {
  std::optional<BlockingScope> blocking;  // begins and ends without the lock
  Lock lock(mutex_);
  scheduler_.remove(id);
  const auto stored = steps_.find(id);
  if (stored != steps_.end()) stored->second.is_stopped = true;
  if (const auto thread = scheduler_.thread_of(id)) {
    if (pthread_equal(workers_.at(*thread).thread, pthread_self()) != 0) {
      if (stored != steps_.end()) stored->second.has_stopped_itself = true;
      return;
    }
    lock.unlock();
    blocking.emplace();
    lock.lock();
    step_ended_.wait(lock, [&] { return !scheduler_.thread_of(id); });
  }
  destroy_step(id, lock);
}

void TaskPool::destroy_step(TaskId id, Lock& lock) {
  auto stored = steps_.extract(id);
  lock.unlock();
  stored = {};
  lock.lock();
}

RuntimeCounters TaskPool::counters() {
  const Lock lock(mutex_);
  return {.tasks = scheduler_.tasks(),
          .queued_tasks = scheduler_.queued_tasks(),
          .threads = scheduler_.threads(),
          .blocked_threads = scheduler_.blocked_threads()};
}

// -- Workers

void TaskPool::dispatch(Instant now) {
  while (const auto assignment = scheduler_.next_assignment(now)) {
    if (assignment->is_new_thread && !start_worker(assignment->thread)) {
      scheduler_.start_failed(assignment->thread, now);
      continue;
    }
    Worker& worker = workers_.at(assignment->thread);
    worker.task = assignment->task;
    worker.changed.notify_one();
  }
  if (const Instant deadline = scheduler_.next_deadline(); deadline < timer_wakes_at_) {
    timer_wakes_at_ = deadline;
    deadline_changed_.notify_one();
  }
}

bool TaskPool::start_worker(Scheduler::ThreadId id) {
  // Each thread holds a stack, and the memory of its step.
  constexpr std::size_t threads_without_memory = 64;
  if (workers_.size() >= threads_without_memory && service_gauge().has_reached(MemoryPressure::shrink_caches))
    return false;
  Worker& worker = workers_[id];
  worker.pool = this;
  worker.id = id;
  if (io::start_thread(worker.thread, enter_worker, &worker)) return true;
  workers_.erase(id);
  return false;
}

void TaskPool::end_worker(Scheduler::ThreadId id, Lock& lock) {
  Worker& worker = workers_.at(id);
  worker.must_end = true;
  worker.changed.notify_one();
  lock.unlock();
  pthread_join(worker.thread, nullptr);
  lock.lock();
  workers_.erase(id);
}

TaskPool::Worker* TaskPool::current_worker() { return static_cast<Worker*>(pthread_getspecific(worker_key())); }

bool TaskPool::is_own_thread() {
  const Lock lock(mutex_);
  return std::ranges::any_of(workers_,
                             [](const auto& each) { return pthread_equal(each.second.thread, pthread_self()) != 0; });
}

void* TaskPool::enter_worker(void* worker) {
  pthread_setname_np(pthread_self(), "hw-task");
  HW_CHECK(pthread_setspecific(worker_key(), worker) == 0);
  current_worker()->pool->run_worker(*current_worker());
  pthread_setspecific(worker_key(), nullptr);  // destructors of thread-local objects may still use a client
  return nullptr;
}

void TaskPool::run_worker(Worker& worker) {
  for (Lock lock(mutex_);;) {
    worker.changed.wait(lock, [&] { return worker.task || worker.must_end; });
    const std::optional<TaskId> task = std::exchange(worker.task, std::nullopt);
    if (!task) return;
    run_step(worker, *task, lock);
  }
}

void TaskPool::run_step(Worker& worker, TaskId id, Lock& lock) {
  const StoredStep& stored = steps_.at(id);
  Milliseconds delay = Task::until_woken;
  if (!stored.is_stopped && stored.step) {
    lock.unlock();
    delay = stored.step();
    lock.lock();
  }
  const bool is_stopped = stored.is_stopped;
  if (stored.has_stopped_itself) destroy_step(id, lock);
  const Instant now = io::read_monotonic();
  scheduler_.finish(worker.id, next_step_at(now, delay), now);
  if (is_stopped) step_ended_.notify_all();
  dispatch(now);
}

void TaskPool::set_phase(const Worker& worker, Scheduler::Phase phase) {
  const Lock lock(mutex_);
  scheduler_.set_phase(worker.id, phase);
  dispatch(io::read_monotonic());
}

void TaskPool::enter_blocking() {
  Worker* const worker = current_worker();
  if (worker != nullptr && worker->blocking_scopes++ == 0) worker->pool->set_phase(*worker, Scheduler::Phase::blocked);
}

void TaskPool::leave_blocking() {
  Worker* const worker = current_worker();
  if (worker != nullptr && --worker->blocking_scopes == 0) worker->pool->set_phase(*worker, Scheduler::Phase::running);
}

// -- Deadlines

void* TaskPool::enter_timer(void* pool) {
  pthread_setname_np(pthread_self(), "hw-timer");
  static_cast<TaskPool*>(pool)->run_timer();
  return nullptr;
}

void TaskPool::run_timer() {
  for (Lock lock(mutex_); !is_shut_down_;) {
    const Instant now = io::read_monotonic();
    scheduler_.find_stalled(now,
                            [this](Scheduler::ThreadId id) { return io::thread_cpu_time(workers_.at(id).thread); });
    dispatch(now);
    if (const auto retired = scheduler_.next_retired(now)) {
      end_worker(*retired, lock);
      continue;
    }
    timer_wakes_at_ = scheduler_.next_deadline();
    if (timer_wakes_at_ == Instant::never()) {
      deadline_changed_.wait(lock);
    } else {
      deadline_changed_.wait_for(lock, std::chrono::nanoseconds((timer_wakes_at_ - now).nanoseconds));
    }
  }
}

}  // namespace highwater::kafka
