// A Connect worker: its stores, its membership and the thread that keeps its jobs as assigned. Thread-safe.
//
// A distributed worker joins its group only once the config topic exists, so an unused one leaves no trace in the
// cluster. The first change creates the topic.
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "connect/runtime/cluster/config_writer.h"
#include "connect/runtime/cluster/local_jobs.h"

namespace highwater::connect {

class Worker {
 public:
  using OnLogLevel = std::function<void(std::string_view logger, std::string_view level)>;
  static std::unique_ptr<Worker> create(WorkerConfig config, LogSink& log, OnLogLevel on_log_level);

  virtual ~Worker() = default;
  // Before start(). The worker's thread calls it whenever this worker becomes the leader, before it starts any job.
  virtual void on_leadership(std::function<void()> listener) = 0;
  virtual Result<void> start() = 0;
  virtual void stop() = 0;
  virtual Result<void> ready() const = 0;

  virtual const TaskEnvironment& environment() const = 0;
  virtual const LocalJobs& jobs() const = 0;
  virtual ConfigWriter& writer() = 0;
  virtual std::shared_ptr<const ClusterView> view() const = 0;
  // Creates the config topic if needed, and waits until this worker is in the group.
  virtual ApiResult<std::shared_ptr<const ClusterView>> join() = 0;
  // Returns when the task of this worker has been restarted.
  virtual ApiResult<> restart_task(const JobId& task) = 0;
  // Returns false, at once, if the worker is stopping.
  virtual bool wait(Milliseconds time) = 0;
};

}  // namespace highwater::connect
