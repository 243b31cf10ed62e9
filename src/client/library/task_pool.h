// The threads that carry out a Scheduler's decisions: those that run steps, and one that keeps its deadlines.
// Thread-safe. Steps run and are destroyed without the lock.
#pragma once

#include <highwater/runtime.h>
#include <pthread.h>

#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <unordered_map>

#include "client/library/scheduler.h"

namespace highwater::kafka {

class TaskPool {
 public:
  using TaskId = Scheduler::TaskId;

  // Null if the system has no thread left. shut_down() must be called before it is destroyed.
  static std::shared_ptr<TaskPool> start(Scheduler::Limits limits);
  // Ends the threads. All tasks must have been stopped. Not from one of the threads.
  void shut_down();

  TaskId add(Task::Step step);
  void wake(TaskId id);
  void stop(TaskId id);

  bool is_own_thread();
  RuntimeCounters counters();

  // For BlockingScope. They do nothing on other threads than those of a pool.
  static void enter_blocking();
  static void leave_blocking();

 private:
  struct Worker {
    TaskPool* pool = nullptr;
    Scheduler::ThreadId id = 0;
    pthread_t thread{};
    std::condition_variable changed;
    std::optional<TaskId> task;
    bool must_end = false;
    int blocking_scopes = 0;  // used by its own thread only
  };
  struct StoredStep {
    Task::Step step;
    bool is_stopped = false;
    bool has_stopped_itself = false;  // then the worker destroys it; otherwise stop() does
  };
  using Lock = std::unique_lock<std::mutex>;

  explicit TaskPool(Scheduler::Limits limits) : scheduler_(limits) {}
  static Worker* current_worker();
  static void* enter_worker(void* worker);
  static void* enter_timer(void* pool);
  void run_worker(Worker& worker);
  void run_step(Worker& worker, TaskId id, Lock& lock);
  void run_timer();
  void set_phase(const Worker& worker, Scheduler::Phase phase);
  void dispatch(Instant now);
  bool start_worker(Scheduler::ThreadId id);
  void end_worker(Scheduler::ThreadId id, Lock& lock);
  void destroy_step(TaskId id, Lock& lock);

  std::mutex mutex_;  // guards all below, and the workers
  Scheduler scheduler_;
  std::unordered_map<TaskId, StoredStep> steps_;
  std::map<Scheduler::ThreadId, Worker> workers_;
  std::condition_variable step_ended_;
  std::condition_variable deadline_changed_;
  Instant timer_wakes_at_;  // not after the scheduler's next deadline
  bool is_shut_down_ = false;
  pthread_t timer_thread_{};
};

}  // namespace highwater::kafka
