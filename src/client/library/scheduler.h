// Decides which task of a pool runs on which thread, and when threads start and end. It has no thread, lock or clock.
// After every call that changes something, the driver takes all assignments, and calls again at next_deadline().
//
// Tasks run in the order in which they became due. A step starts if both hold:
// - Fewer than `active_threads` steps are active, that is, neither blocked nor stalled.
// - Fewer than `active_threads` plus an allowance have started within `long_step` and still run. So short waits use a
//   bounded number of threads however many tasks there are, and every long wait is replaced. While tasks are
//   queued, the allowance grows by one for each step that becomes long, and shrinks by two for each step that ends: it
//   doubles in every `long_step` as long as the steps hang.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "common/foundation/base/time.h"

namespace highwater::kafka {

class Scheduler {
 public:
  using TaskId = std::uint64_t;
  using ThreadId = std::uint64_t;

  static constexpr std::size_t short_waits_max = 32;  // the smallest allowance
  static constexpr Duration long_step = Duration::from_ms(100);
  // A task waits this long before a thread beyond `active_threads` is started for it.
  static constexpr Duration extra_thread_delay = Duration::from_ms(5);
  static constexpr Duration idle_max = Duration::from_seconds(5);
  // While tasks wait, a step is stalled if it has used almost no CPU for one interval, or has run for `active_max`.
  static constexpr Duration stall_interval = Duration::from_ms(50);
  static constexpr Duration active_max = Duration::from_seconds(1);

  enum class Phase : std::uint8_t { running, blocked };  // of a step
  struct Limits {
    std::size_t active_threads = 1;
    std::size_t max_threads = 1;
  };
  struct Assignment {
    TaskId task = 0;
    ThreadId thread = 0;
    bool is_new_thread = false;
  };

  explicit Scheduler(Limits limits) : limits_(limits) {}

  TaskId add();
  // Both ignore a task that was removed. A running step stays until finish().
  void wake(TaskId id, Instant now);
  void remove(TaskId id);

  std::optional<Assignment> next_assignment(Instant now);
  // The new thread of an assignment could not be started. Its task keeps its turn.
  void start_failed(ThreadId id, Instant now);
  void set_phase(ThreadId id, Phase phase);
  // The task runs again at `again`, or sooner if it is or was woken.
  void finish(ThreadId id, Instant again, Instant now);

  // Looks for steps that wait outside a blocking scope. `cpu_time` is what a thread has used since it started.
  void find_stalled(Instant now, const std::function<Duration(ThreadId)>& cpu_time);
  // A thread that has been idle for long, and is forgotten by this call.
  std::optional<ThreadId> next_retired(Instant now);
  Instant next_deadline() const;

  std::optional<ThreadId> thread_of(TaskId id) const;
  std::size_t tasks() const { return tasks_.size(); }
  std::size_t queued_tasks() const { return queue_.size(); }
  std::size_t threads() const { return threads_.size(); }
  std::size_t blocked_threads() const { return threads_.size() - idle_.size() - active_; }

 private:
  struct Queued {
    TaskId task;
    Instant since;
  };
  // At most one of `queued`, `thread` and `timer` is set.
  struct Task {
    std::optional<std::list<Queued>::iterator> queued;
    std::optional<ThreadId> thread;
    std::optional<Instant> timer;
    bool is_woken = false;  // these two only during a step
    bool is_removed = false;
  };
  struct Thread {
    TaskId task = 0;     // 0: idle
    Instant since = {};  // the start of the step, or of being idle
    Phase phase = Phase::running;
    bool is_stalled = false;
    std::optional<Duration> cpu_time = {};  // at the last search for stalled steps, if this step was active then

    bool is_active() const { return task != 0 && phase == Phase::running && !is_stalled; }
  };

  void enqueue(TaskId id, Task& task, Instant now);
  void cancel_timer(TaskId id, Task& task);
  void advance(Instant now);
  TaskId end_step(ThreadId id);
  bool has_thread_left() const { return !idle_.empty() || threads_.size() < limits_.max_threads; }
  bool has_allowance() const { return recent_.size() < limits_.active_threads + allowance_; }
  Instant new_thread_at() const;

  Limits limits_;
  std::uint64_t next_id_ = 1;
  std::unordered_map<TaskId, Task> tasks_;
  std::list<Queued> queue_;
  std::set<std::pair<Instant, TaskId>> timers_;
  std::map<ThreadId, Thread> threads_;
  std::vector<ThreadId> idle_;    // the longest idle first; the last one is used, so that the others can end
  std::vector<ThreadId> recent_;  // running steps younger than long_step, the oldest first
  std::size_t active_ = 0;        // threads with is_active()
  std::size_t allowance_ = short_waits_max;
  Instant no_new_thread_until_;
  Instant searched_at_;
};

}  // namespace highwater::kafka
