// Runs one task until it is stopped or fails: what sinks and sources share. One thread calls run(); the other public
// functions are for any thread.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "services/connect/config/connector_config.h"
#include "services/connect/storage/config_store.h"
#include "services/connect/storage/offset_store.h"
#include "services/connect/storage/status_store.h"
#include "services/connect/tasks/pipeline.h"

namespace highwater::connect {

// Outlives all tasks.
struct TaskEnvironment {
  const WorkerConfig& worker;
  ConfigStore& configs;
  OffsetStore& offsets;
  StatusStore& statuses;
  LogSink& log;
  std::function<void()> on_status_change;
};

struct TaskSpec {
  JobId id;
  int count = 1;
  std::int64_t tasks_offset = -1;                 // of the connector when the task was created
  std::shared_ptr<const ConnectorConfig> config;  // valid
};

struct TaskCounters {
  std::atomic<std::int64_t> read, written, skipped, dead_letters, retries, commits;
};

class TaskRunner : public virtual TaskContext, private LogSink {
 public:
  TaskRunner(const TaskEnvironment& environment, TaskSpec spec, Pipeline pipeline);

  void run();
  // Whether run() returned before the deadline, in monotonic_ms().
  bool wait_until_ended(std::int64_t deadline_ms);
  void set_target(TargetState target);
  // After TargetState::stopped: gives up instead of finishing the current work.
  void cancel();
  // Without worker, version and generation.
  JobStatus status() const;
  const TaskCounters& counters() const { return counters_; }

  const std::string& connector_name() const override { return spec_.id.connector; }
  int task_index() const override { return spec_.id.task; }
  int task_count() const override { return spec_.count; }
  const Logger& log() const override { return log_; }
  const AllowedPaths& files() const override { return spec_.config->files; }
  bool is_cancelled() const override { return is_cancelled_; }
  bool wait(Milliseconds time);
  TaskResult<> back_off(std::string_view reason, Milliseconds at_least) override;
  void report_waiting(std::string_view reason) override;
  void request_commit() override { next_commit_ms_ = 0; }

 protected:
  // Runs the connector's task from the committed offsets until it is stopped or has an error.
  virtual TaskResult<> attempt() = 0;
  // Called about every second during a back-off.
  virtual void while_waiting() {}
  // Releases what attempts share. The last call on the task's thread.
  virtual void finish() {}

  bool is_stopping() const { return target_ == TargetState::stopped; }
  bool is_paused() const { return target_ == TargetState::paused; }
  bool is_retrying() const { return failed_attempts_ > 0; }
  // Shows RUNNING or PAUSED.
  void set_state(JobState state);
  void set_lag(std::optional<std::int64_t> records, std::optional<std::int64_t> bytes);
  // Like report_waiting(), for the task's own Kafka clients.
  void report_kafka_trouble(std::string_view reason);
  void record_error(std::string_view text);
  // Ends the back-off sequence.
  void recovered();
  // Applies errors.tolerance. `text` says which record is bad and why; `content` quotes it.
  TaskResult<> tolerate(const std::string& text, std::string_view content = {});
  void track_topic(const std::string& topic);

  const ConnectorConfig& config() const { return *spec_.config; }
  const WorkerConfig& worker() const { return environment_.worker; }

  const TaskEnvironment& environment_;
  const TaskSpec spec_;
  Pipeline pipeline_;
  TaskCounters counters_;
  std::int64_t next_commit_ms_ = 0;

 private:
  LogLevel threshold() const override { return environment_.log.threshold(); }
  const std::atomic<LogLevel>* level_of(std::string_view logger) override { return environment_.log.level_of(logger); }
  void write(const LogLine& line) override;
  void show_obstacle(std::string& current, std::string_view reason);
  void publish_is_retrying();

  Logger log_;
  std::atomic<TargetState> target_ = TargetState::started;
  std::atomic<bool> is_cancelled_ = false;
  int failed_attempts_ = 0;
  std::int64_t failing_since_ms_ = 0;
  std::int64_t next_skip_log_ms_ = 0;
  std::string waiting_for_, kafka_trouble_;

  mutable std::mutex mutex_;  // guards what follows
  std::condition_variable changed_;
  JobStatus status_{.state = JobState::running};
  bool has_ended_ = false;
};

// Retriable unless the cluster refused for a reason that will not pass. `action` is like "Committing offsets".
std::unexpected<TaskError> kafka_error(std::string_view action, const kafka::Error& error);
// `base` with those of `defaults` that it lacks.
kafka::Config with_defaults(kafka::Config base, kafka::Config defaults);
// Succeeds if the topic exists already. Counts of -1 mean the broker's default.
TaskResult<> ensure_topic(const kafka::Config& admin_config, kafka::NewTopic topic);

std::unique_ptr<TaskRunner> make_sink_runner(const TaskEnvironment& environment, TaskSpec spec, Pipeline pipeline);
std::unique_ptr<TaskRunner> make_source_runner(const TaskEnvironment& environment, TaskSpec spec, Pipeline pipeline);

}  // namespace highwater::connect
