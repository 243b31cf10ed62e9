// Runs a worker, or the updater of the global tables, as a task of the runtime. After a transient error it replaces the
// job with a new one; any other error fails the application.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "common/machines/supervisor/supervisor.h"
#include "streams/runtime/instance.h"

namespace highwater::streams {

supervisor::Now read_clocks();
// What a task's step returns to run again at the deadline.
Milliseconds delay_until(Instant deadline);

class Job {
 public:
  virtual ~Job() = default;
  // As kafka::Task::Step. After an error, only the destructor follows.
  virtual Result<Milliseconds> step() = 0;
  // Commits and saves, because the application stops.
  virtual Result<void> finish() = 0;
};

class JobRunner {
 public:
  using Factory = std::function<std::unique_ptr<Job>(JobRunner&)>;

  // The job starts at the first wake.
  JobRunner(Instance& instance, std::int64_t index, Factory create);

  std::function<void()> waker() const { return task_.waker(); }
  // After Instance::stop(). Finishes the job on this thread if no step has, so it needs no free thread of the pool.
  void close();

  // For the job, within its step.
  bool is_recovering() const { return supervisor_.is_recovering(); }
  void on_progress();
  void on_success();
  void set_obstacle(const std::optional<Error>& obstacle);

 private:
  Milliseconds step();
  void on_error(const Error& error);
  void release_job();
  void finish();
  void publish_health();

  Instance& instance_;
  std::int64_t index_;
  Factory create_;
  supervisor::Supervisor supervisor_;
  std::optional<Error> error_;  // the last error or obstacle
  std::unique_ptr<Job> job_;    // while the supervisor has one
  kafka::Task task_;            // last: its steps use all of the above
};

}  // namespace highwater::streams
