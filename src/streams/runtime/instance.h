// What the workers of one running application share. Thread-safe.
#pragma once

#include <highwater/streams/application.h>

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "common/machines/supervisor/supervisor.h"
#include "streams/operators/task.h"
#include "streams/runtime/memory_pool.h"
#include "streams/runtime/state_directory.h"
#include "streams/runtime/topic_history.h"
#include "streams/runtime/topic_layout.h"

namespace highwater::streams {

std::int64_t monotonic_ms();
std::int64_t wall_clock_ms();

// One worker owns a task. It holds the mutex while it changes the task, and queries hold it for one page.
struct SharedTask {
  std::mutex mutex;
  std::unique_ptr<DiskStorage> storage;
  std::unique_ptr<Task> task;  // null once closed
  std::atomic<TaskStatus::Role> role = TaskStatus::Role::standby;

  // These require the mutex. Only a corrupt database gives an error that a restart of the worker repairs.
  Result<void> check() const;
  std::vector<Store*> stores() const;
  std::size_t cached_bytes() const;
  bool has_open_storage() const { return storage && storage->is_open(); }
  // Everything must be committed.
  Result<void> checkpoint() const;
};

struct JobStatus {
  State state = State::rebalancing;
  std::vector<TaskStatus> tasks;
  std::size_t cache_bytes = 0;
  std::vector<Wait> waits = {};
  std::uint64_t waiting = 0;
  std::vector<Held> held = {};
};

struct JobHealth {
  supervisor::Status status;
  std::optional<Error> error;  // while it cannot progress
};

class Instance {
 public:
  explicit Instance(kafka::Runtime shared_runtime) : runtime(std::move(shared_runtime)) {}

  // Constant once the jobs run.
  kafka::Runtime runtime;
  Plan plan;
  Settings settings;
  TopicLayout layout;  // at the start; the ids and partition counts of sources may have changed
  ApplicationOptions options;
  std::unique_ptr<StateDirectory> directory;
  std::unique_ptr<TopicHistory> history;
  std::vector<std::function<void()>> wakers;  // of all jobs

  std::atomic<bool> is_paused = false;
  std::atomic<bool> logs_positions = false;     // see PositionLog
  std::atomic<std::uint64_t> lag_requests = 0;  // paused partitions are not fetched, so their ends must be listed
  std::atomic<std::uint64_t> restored = 0;
  std::atomic<std::uint64_t> commits = 0;

  // Returns null while another worker has the task. `topics` has the ids that its database must match.
  Result<std::shared_ptr<SharedTask>> open_task(TaskId id, const TopicLayout& topics, TaskHost& host);
  void close_task(TaskId id);
  std::shared_ptr<SharedTask> find_task(TaskId id) const;
  // Deletes the state of tasks that have been elsewhere for state.cleanup.delay.ms. Returns whether some is left.
  bool remove_unused_state();

  // Those of the settings are added.
  void set_writers(Writers writers);
  // Another pointer after each change.
  std::shared_ptr<const Writers> writers() const;

  void set_assignment(std::vector<ThreadInfo> threads);
  Result<Location> locate(TaskId id) const;

  // A job is a worker, by its number, or global_job.
  void publish(std::int64_t job, JobStatus status, const TaskCounters& added = {});
  void publish_health(std::int64_t job, JobHealth health);
  void warn(const std::string& text) const;
  // Warns, and goes on without it until the application is started again.
  void give_up_position_log(const Error& cause);
  Status status() const;
  bool wait(State state, Milliseconds limit) const;
  bool has_global_tables_loaded() const;

  void wake_jobs() const;
  bool is_stopping() const { return is_stopping_; }
  // With an error, the application has failed.
  void stop(const std::optional<Error>& error = {});
  void mark_closed();

  static constexpr std::int64_t global_job = -1;

 private:
  State state_locked() const;
  void announce_change() const;

  mutable std::mutex mutex_;
  mutable std::condition_variable changed_;
  std::map<TaskId, std::shared_ptr<SharedTask>> tasks_;
  std::map<TaskId, std::int64_t> unused_since_;
  std::vector<ThreadInfo> assignment_;
  std::shared_ptr<const Writers> writers_;
  std::map<std::int64_t, JobStatus> jobs_;
  std::map<std::int64_t, JobHealth> health_;
  TaskCounters counters_;
  std::optional<Error> failure_;  // implies is_stopping_
  std::atomic<bool> is_stopping_ = false;
  bool is_closed_ = false;
};

}  // namespace highwater::streams
