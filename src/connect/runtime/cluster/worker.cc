#include "connect/runtime/cluster/worker.h"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "common/foundation/base/try.h"
#include "connect/runtime/cluster/capture_reporter.h"
#include "connect/runtime/cluster/kept_settings.h"

namespace highwater::connect {
namespace {

using ViewPtr = std::shared_ptr<const ClusterView>;

constexpr Milliseconds tick{1000};
constexpr Milliseconds request_limit{60'000};
// A change of the configuration costs a rebalance and a pass over all jobs. So the more jobs there are, the more
// changes are taken together, and creating connectors takes linear time.
constexpr std::size_t jobs_per_ms_between_changes = 10;

class WorkerThread final : public Worker {
 public:
  WorkerThread(WorkerConfig config, LogSink& sink, OnLogLevel on_log_level)
      : config_(std::move(config)),
        runtime_(config_.runtime.value()),
        log_(sink, "org.apache.kafka.connect.runtime.Worker"),
        on_log_level_(std::move(on_log_level)),
        configs_(make_log(config_.config_topic,
                          config_.exactly_once == ExactlyOnce::disabled ? "" : "connect-cluster-" + config_.group),
                 [this](const Properties& stored) { return former_defaults(stored, config_); }),
        offsets_(config_.is_standalone ? make_file_log(config_.offset_file) : make_log(config_.offset_topic, ""),
                 config_.offset_topic.topic),
        statuses_(make_log(config_.status_topic, "")),
        environment_{config_,
                     runtime_,
                     configs_,
                     offsets_,
                     statuses_,
                     sink,
                     [this](const JobId& id) { on_status_change(id); },
                     [this] { membership_->wake(); },
                     [this] { captures_.wake(); },
                     [this] { captures_.on_statement(); }} {}

  ~WorkerThread() override { stop_logs(); }

  void on_leadership(std::function<void()> listener) override { on_leadership_ = std::move(listener); }

  Result<void> start() override {
    HW_ASSIGN(membership_, config_.is_standalone ? make_standalone_membership(config_)
                                                 : make_group_membership(config_, runtime_, configs_, log_));
    HW_TRY(configs_.start({[this] { membership_->wake(); }, on_log_level_}));
    HW_TRY(offsets_.start());
    HW_TRY(statuses_.start(environment_.on_status_change,
                           [this](const std::string& name) { jobs_.hasten_commits(name); }));
    thread_ = std::thread([this] { run(); });
    return {};
  }

  void stop() override {
    change([this] { is_stopping_ = true; });
    membership_->wake();
    configs_.log().stop();  // ends the leader's writes
    thread_.join();
    captures_.stop();
    stop_logs();
    jobs_.join_abandoned();
  }

  Result<void> ready() const override {
    for (const StateLog* log : {&configs_.log(), &offsets_.log(), &statuses_.log()}) HW_TRY(log->health());
    const std::lock_guard lock(mutex_);
    if (!configs_.log().exists() || !view_->leader_url.empty()) return {};
    return failure(why_not_joined());
  }

  const TaskEnvironment& environment() const override { return environment_; }
  const LocalJobs& jobs() const override { return jobs_; }
  ConfigWriter& writer() override { return writer_; }

  ViewPtr view() const override {
    const std::lock_guard lock(mutex_);
    return view_;
  }

  ApiResult<ViewPtr> join() override {
    if (const auto created = configs_.log().create(); !created) return api_error(500, created.error().text);
    std::unique_lock lock(mutex_);
    changed_.notify_all();
    changed_.wait_for(lock, request_limit,
                      [this] { return is_stopping_ || !view_->leader_url.empty() || !problem_.empty(); });
    if (is_stopping_) return api_error(503, "The worker is shutting down");
    if (view_->leader_url.empty()) return api_error(503, why_not_joined());
    return view_;
  }

  ApiResult<> restart_task(const JobId& task) override {
    std::unique_lock lock(mutex_);
    restarts_.insert(task);
    const auto is_done = [&] { return !restarts_.contains(task) && !restarting_.contains(task); };
    membership_->wake();
    changed_.wait_for(lock, request_limit, [&] { return is_stopping_ || is_done(); });
    return is_done() ? ApiResult<>() : api_error(500, "Request timed out");
  }

  bool wait(Milliseconds time) override {
    std::unique_lock lock(mutex_);
    return !changed_.wait_for(lock, time, [this] { return is_stopping_; });
  }

 private:
  StateLogPtr make_log(const services::TopicLogOptions& options, std::string transactional_id) const {
    return config_.is_standalone ? make_memory_log() : make_topic_log(options, log_, std::move(transactional_id));
  }

  void stop_logs() {
    for (StateLog* log : {&configs_.log(), &offsets_.log(), &statuses_.log()}) log->stop();
  }

  Result<void> loaded_logs() const {
    HW_TRY(configs_.log().ready());
    return statuses_.log().ready();
  }

  Result<void> prepare_topics() {
    HW_TRY(offsets_.log().create());
    HW_TRY(statuses_.log().create());
    return configs_.log().read_to_end();
  }

  void on_status_change(const JobId& id) {
    if (jobs_.mark_changed(id)) membership_->wake();
  }

  // Needs the mutex.
  std::string why_not_joined() const { return problem_.empty() ? "The worker has not joined its group yet" : problem_; }

  void change(const auto& action) {
    const std::lock_guard lock(mutex_);
    action();
    changed_.notify_all();
  }

  void report(const Result<void>& result) {
    const std::string text = result ? "" : result.error().text;
    change([&] {
      if (std::exchange(problem_, text) != text && !text.empty() && !is_stopping_) log_.warn("{}", text);
    });
  }

  // Returns false if the worker is stopping.
  bool wait_for_topics() {
    for (;;) {
      const bool is_in_use = configs_.log().exists();
      if (is_in_use && loaded_logs()) {
        const auto created = prepare_topics();
        report(created);
        if (created) return true;
        if (!wait(tick)) return false;
      }
      std::unique_lock lock(mutex_);
      const bool is_loading = is_in_use || !configs_.log().ready();
      if (!is_stopping_) changed_.wait_for(lock, is_loading ? Milliseconds(50) : tick);
      if (is_stopping_) return false;
    }
  }

  void run() {
    if (!wait_for_topics()) return;
    while (wait({})) step();
    const ViewPtr last = view();
    jobs_.stop_all();
    if (!last->leader_url.empty()) jobs_.correct_statuses(configured_.jobs, {});
    membership_->leave();
  }

  // Without a change, its work does not depend on the number of jobs.
  void step() {
    next_step_ms_ = std::min(next_step_ms_, jobs_.next_stop_deadline_ms());
    const Milliseconds limit(std::clamp<std::int64_t>(next_step_ms_ - monotonic_ms(), 0, tick.count()));
    const auto polled = membership_->poll(limit, configured_, jobs_.stopping());
    const ViewPtr next = polled.value_or(std::make_shared<ClusterView>());
    if (on_leadership_ && next->is_leader && !view()->is_leader) {
      on_leadership_();
      next_snapshot_ms_ = 0;
    }
    bool has_changed = false;
    Jobs restarts;
    change([&] {
      has_changed = std::exchange(view_, next) != next;
      restarts.swap(restarts_);
      restarting_.insert(restarts.begin(), restarts.end());
    });
    next_step_ms_ = INT64_MAX;
    if (jobs_.collect_stopped()) {
      has_changed = true;
      next_step_ms_ = 0;  // the next poll() may hand the tasks over
    }
    if (configs_.offset() != snapshot_.offset) {
      if (monotonic_ms() >= next_snapshot_ms_ || !restarts.empty()) {
        take_snapshot();
        has_changed = true;
        next_step_ms_ = 0;  // the next poll() may have to rebalance
      } else {
        next_step_ms_ = std::min(next_step_ms_, next_snapshot_ms_);
      }
    }
    if (has_changed || !restarts.empty()) {
      jobs_.reconcile(snapshot_, *next, restarts);
      captures_.wake();
    }
    change(
        [this] { std::erase_if(restarting_, [this](const JobId& id) { return !jobs_.is_stopping(id.connector); }); });
    if (!polled) {
      report(std::unexpected(polled.error()));
      wait(tick);
    } else if (!next->leader_url.empty()) {
      if (has_changed) jobs_.correct_statuses(configured_.jobs, *next);
      next_step_ms_ = std::min(next_step_ms_, jobs_.publish(configured_.jobs, *next));
      if (has_changed || (needs_upkeep_ && monotonic_ms() >= next_upkeep_ms_)) upkeep(*next);
    }
  }

  void take_snapshot() {
    snapshot_ = configs_.snapshot();
    configured_ = {jobs_of(snapshot_.connectors), snapshot_.offset};
    next_snapshot_ms_ =
        monotonic_ms() + static_cast<std::int64_t>(configured_.jobs.size() / jobs_per_ms_between_changes);
  }

  void upkeep(const ClusterView& view) {
    const Result<void> completed = view.is_leader ? writer_.complete(snapshot_.connectors) : Result<void>();
    report(completed);
    needs_upkeep_ = !completed;
    next_upkeep_ms_ = monotonic_ms() + (tick.count() / 2);
  }

  const WorkerConfig config_;
  const kafka::Runtime runtime_;
  Logger log_;
  OnLogLevel on_log_level_;
  std::function<void()> on_leadership_;
  ConfigStore configs_;
  OffsetStore offsets_;
  StatusStore statuses_;
  std::unique_ptr<Membership> membership_;
  const TaskEnvironment environment_;
  ConfigWriter writer_{environment_};
  LocalJobs jobs_{environment_, log_};
  CaptureReporter captures_{environment_, jobs_, log_};

  // Only for the worker's thread.
  ConfigStore::Snapshot snapshot_;
  ConfiguredJobs configured_;
  std::int64_t next_snapshot_ms_ = 0;
  bool needs_upkeep_ = false;
  std::int64_t next_upkeep_ms_ = 0;
  std::int64_t next_step_ms_ = 0;

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  bool is_stopping_ = false;
  ViewPtr view_ = std::make_shared<ClusterView>();
  std::string problem_;
  Jobs restarts_;    // requested
  Jobs restarting_;  // taken from restarts_, and not started again yet
  std::thread thread_;
};

}  // namespace

std::unique_ptr<Worker> Worker::create(WorkerConfig config, LogSink& log, OnLogLevel on_log_level) {
  return std::make_unique<WorkerThread>(std::move(config), log, std::move(on_log_level));
}

}  // namespace highwater::connect
