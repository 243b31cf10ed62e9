// The connectors and tasks that run on this worker, and their records in the status topic. A connector only validates
// its configuration and has a status; each task runs on the runtime. One thread changes them; any may call
// mark_changed() and the const functions.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "connect/runtime/cluster/membership.h"
#include "connect/runtime/tasks/task_runner.h"

namespace highwater::connect {

// Of every built-in connector, converter and transform.
std::string_view plugin_version();

// A source of change events: its only task, or the connector while it has none.
struct CaptureJob {
  std::string connector;
  std::string prefix;
  JobStatus status = {};
  CaptureFacts::Snapshot facts = {};
};

class LocalJobs {
 public:
  LocalJobs(const TaskEnvironment& environment, Logger log);
  ~LocalJobs();

  // Starts, stops, restarts and pauses until the jobs are as configured and assigned. `restarts` are restarted in any
  // case. It does not wait for tasks to stop: until they have, their connector starts nothing and keeps its statuses.
  void reconcile(const ConfigStore::Snapshot& configs, const ClusterView& view, const Jobs& restarts);
  // Forgets the stopping tasks that have ended, and cancels or abandons overdue ones. Returns true if reconcile() is
  // needed.
  bool collect_stopped();
  // When to call collect_stopped() again, in monotonic_ms(), unless TaskEnvironment::on_stopped comes first.
  std::int64_t next_stop_deadline_ms() const;
  Jobs stopping() const;
  bool is_stopping(const std::string& connector) const;
  // Stops all jobs, and waits until each has ended or is abandoned.
  void stop_all();
  // The status of the job, or its record in the topic, has changed. Returns true if publish() is needed for it.
  bool mark_changed(const JobId& id);
  // Writes or corrects the statuses of the marked jobs. Returns when to call it again, in monotonic_ms().
  std::int64_t publish(const Jobs& configured, const ClusterView& view);
  // Corrects the statuses that this worker left behind and, on the leader, those of workers that are gone.
  void correct_statuses(const Jobs& configured, const ClusterView& view);
  // Waits for tasks that did not stop in time.
  void join_abandoned();

  std::optional<JobStatus> status(const JobId& id) const;
  void hasten_commits(const std::string& connector) const;
  std::map<JobId, std::shared_ptr<const TaskReport>> reports() const;
  std::vector<CaptureJob> captures() const;
  void for_each(const std::function<void(const JobId&, const JobStatus&, const TaskCounters*)>& visit) const;

 private:
  struct Job;
  using JobPtr = std::unique_ptr<Job>;
  struct StoppingTask {
    JobPtr job;
    std::int64_t deadline_ms = 0;  // to cancel it, and then to abandon it
  };

  bool must_stop(const JobId& id, const Job& job, const ConnectorState& state) const;
  bool may_start(const JobId& id, const ConnectorState& state, const ConnectorConfig& config) const;
  JobPtr start(const JobId& id, const ConnectorState& state, const std::shared_ptr<const ConnectorConfig>& config);
  void stop(const JobId& id, JobPtr job);
  JobStatus status_of(const Job& job) const;
  bool publish_status(const JobId& id, Job& job, const ClusterView& view);
  bool correct_status(const JobId& id, const Jobs& configured, const ClusterView& view);
  void check_later(const JobId& id);

  const TaskEnvironment& environment_;
  Logger log_;
  mutable std::mutex mutex_;  // held to change jobs_, and by other threads to read it
  std::map<JobId, JobPtr> jobs_;
  std::map<JobId, StoppingTask> stopping_;  // none of them is in jobs_
  std::vector<JobPtr> abandoned_;
  // Jobs whose record may differ from what it should be, each once, in the order of the time to look at them again.
  std::deque<std::pair<std::int64_t, JobId>> unconfirmed_;
  Jobs unconfirmed_ids_;
  std::mutex changed_mutex_;
  Jobs changed_;
};

}  // namespace highwater::connect
