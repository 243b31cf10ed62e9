// Runs one task in steps on the runtime, as its supervisor decides: what sinks and sources share. The functions up to
// report() are for any thread; the others are for the steps.
#pragma once

#include <highwater/runtime.h>

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "common/machines/supervisor/supervisor.h"
#include "connect/api/task_report.h"
#include "connect/runtime/config/connector_config.h"
#include "connect/runtime/storage/config_store.h"
#include "connect/runtime/storage/offset_store.h"
#include "connect/runtime/storage/status_store.h"
#include "connect/runtime/tasks/capture_facts.h"
#include "connect/runtime/tasks/member_remover.h"
#include "connect/runtime/tasks/pipeline.h"
#include "connect/runtime/tasks/socket_watcher.h"

namespace highwater::connect {

// Outlives all tasks.
struct TaskEnvironment {
  const WorkerConfig& worker;
  const kafka::Runtime& runtime;
  ConfigStore& configs;
  OffsetStore& offsets;
  StatusStore& statuses;
  LogSink& log;
  std::function<void(const JobId&)> on_status_change;  // see TaskRunner::watch_status()
  std::function<void()> on_stopped;                    // a task with TargetState::stopped has ended
  std::function<void()> on_new_gap = [] {};            // of a source of change events, or a new task of one
  std::function<void()> on_statement = [] {};          // see EndsTracker
  mutable SocketWatcher sockets = {};
  mutable MemberRemover old_members = MemberRemover(runtime);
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
  virtual ~TaskRunner() = default;

  // The first call starts the task.
  void set_target(TargetState target);
  // After TargetState::stopped: gives up instead of finishing the current work.
  void cancel();
  // Has the task commit its offsets at its next step, for someone who waits for them.
  void hasten_commit() {
    wants_commit_ = true;
    steps_.waker()();
  }
  // Whether the task stopped or failed before the deadline, in monotonic_ms().
  bool wait_until_ended(std::int64_t deadline_ms);
  // Stops the task and waits for it. It must precede the destructor.
  void join();
  // Without worker, version and generation.
  JobStatus status() const;
  // on_status_change is called for each change of the state, and for the first other change after this call.
  void watch_status();
  TaskCounters& counters() { return counters_; }
  // Null unless the connector's task has published one.
  std::shared_ptr<const TaskReport> report() const;
  CaptureFacts::Snapshot capture_facts() const { return capture_facts_.get(); }

  const std::string& connector_name() const override { return spec_.id.connector; }
  int task_index() const override { return spec_.id.task; }
  int task_count() const override { return spec_.count; }
  const Logger& log() const override { return log_; }
  const AllowedPaths& files() const override { return spec_.config->files; }
  bool is_cancelled() const override { return is_cancelled_; }
  TaskResult<> back_off(std::string_view reason, Milliseconds at_least) override;
  void report_waiting(std::string_view reason) override { set_obstacle(waiting_for_, reason); }
  void report_gaps(std::span<const TableGap> gaps) override { details_.gaps = GapList(gaps, config().secrets); }
  void request_commit() override { commit_at_ms_ = 0; }
  enum class Skipping : std::uint8_t { by_tolerance, always };
  // Applies errors.tolerance. `text` says which record is bad and why; `content` quotes it.
  TaskResult<> tolerate(const std::string& text, std::string_view content = {},
                        Skipping skipping = Skipping::by_tolerance);
  void track_topic(const std::string& topic);

  const ConnectorConfig& config() const { return *spec_.config; }
  const WorkerConfig& worker() const { return environment_.worker; }
  Pipeline& pipeline() { return pipeline_; }

 protected:
  static constexpr std::int64_t never = INT64_MAX;
  using Delay = TaskResult<Milliseconds>;  // until the next call, unless wake() comes first
  static Milliseconds time_until(std::int64_t deadline_ms);

  // Creates the connector's task at the committed offsets.
  virtual TaskResult<> start() = 0;
  // Does a bounded amount of work. After a repeatable error, the next call continues it.
  virtual Delay run() = 0;
  // While paused or backing off, also without a connector's task. Delivers nothing.
  virtual Delay hold() = 0;
  // Destroys the connector's task, also after a failed start(). Must not call it if is_broken().
  virtual TaskResult<> release() = 0;
  // Releases what outlives the connector's task. The last call.
  virtual void finish() = 0;

  std::function<void()> waker() const { return steps_.waker(); }
  bool is_stopping() const { return target_ == TargetState::stopped; }
  bool is_paused() const { return target_ == TargetState::paused; }
  const GapList& gaps() const { return details_.gaps; }
  bool is_broken() const { return is_broken_; }
  bool is_recovering() const { return supervisor_.is_recovering(); }
  // Both end the back-off sequence.
  void on_progress();
  void on_success();
  void set_lag(std::optional<std::int64_t> records, std::optional<std::int64_t> bytes);
  void set_report(std::shared_ptr<const TaskReport> report);
  // Like report_waiting(), for the task's own Kafka clients.
  void report_kafka_trouble(std::string_view reason) { set_obstacle(kafka_trouble_, reason); }
  // A sink may start before its source, so the status shows this trouble only while it lasts.
  void note_missing_topic(std::string_view reason) { missing_topic_ = redacted(reason); }
  // Shows the task as FAILED and retrying, while it waits for a person and delivers nothing. An empty reason ends that.
  void report_halt(std::string_view reason);
  bool is_halted() const { return !halt_.empty(); }
  // Logs something that does not stop the task, and shows it as the last error.
  void warn(std::string_view text);

  const TaskEnvironment& environment_;
  const TaskSpec spec_;
  Pipeline pipeline_;
  TaskCounters counters_;
  CaptureFacts capture_facts_;
  std::int64_t commit_at_ms_ = never;
  bool is_in_put_ = false;  // so back_off() may wait

 private:
  enum class Recovery : std::uint8_t { repeat_call, replace_task };

  LogLevel threshold() const override { return environment_.log.threshold(); }
  const std::atomic<LogLevel>* level_of(std::string_view logger) override { return environment_.log.level_of(logger); }
  void write(const LogLine& line) override;
  Milliseconds step();
  Milliseconds act();
  Milliseconds idle(Instant now);
  void stop_job();
  void handle(const TaskError& error, Recovery recovery);
  void set_obstacle(std::string& current, std::string_view reason);
  std::string redacted(std::string_view text) const;
  void publish_status();

  Logger log_;
  std::atomic<TargetState> target_ = TargetState::started;
  std::atomic<bool> is_cancelled_ = false;
  std::atomic<bool> wants_commit_ = false;

  // Only for the steps. Texts that reach the status are redacted.
  supervisor::Supervisor supervisor_;
  bool is_broken_ = false;       // the connector's task has returned an error, and awaits release()
  bool is_finished_ = false;     // finish() was called
  Duration waited_in_step_;      // by back_off()
  std::int64_t hold_at_ms_ = 0;  // no hold() before it, so that its errors cannot cause a busy loop
  std::int64_t next_skip_log_ms_ = 0;
  std::string waiting_for_, kafka_trouble_, missing_topic_, halt_;
  JobStatus details_;  // lag, gaps, and the last warning or skipped record

  mutable std::mutex mutex_;  // guards the next four
  std::shared_ptr<const TaskReport> report_;
  JobStatus status_{.state = JobState::running};
  bool is_status_watched_ = true;
  bool has_ended_ = false;
  std::condition_variable changed_;  // target_ or has_ended_
  kafka::Task steps_;
};

// Calls into a connector.
auto blocking(auto call) {
  const kafka::BlockingScope scope;
  return call();
}
// `base` with those of `defaults` that it lacks.
kafka::Config with_defaults(kafka::Config base, kafka::Config defaults);
bool is_unknown_topic(const kafka::Error& error);
// For a question about a topic that may stay without an answer.
inline constexpr Milliseconds probe_timeout{2000};
// Its calls give up after `timeout`, unless `config` sets another time.
TaskResult<kafka::Admin> open_task_admin(const kafka::Config& config, const kafka::Runtime& runtime,
                                         Milliseconds timeout);
// Succeeds if the topic exists already. Counts of -1 mean the broker's default.
TaskResult<> ensure_topic(const kafka::Config& admin_config, const kafka::Runtime& runtime, kafka::NewTopic topic);

std::unique_ptr<TaskRunner> make_sink_runner(const TaskEnvironment& environment, TaskSpec spec, Pipeline pipeline);
std::unique_ptr<TaskRunner> make_source_runner(const TaskEnvironment& environment, TaskSpec spec, Pipeline pipeline);

}  // namespace highwater::connect
