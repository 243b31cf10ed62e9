#include "services/connect/cluster/worker.h"

#include <condition_variable>
#include <mutex>
#include <thread>

#include "services/connect/api/and_then.h"

namespace highwater::connect {
namespace {

using ViewPtr = std::shared_ptr<const ClusterView>;

constexpr Milliseconds tick{1000};
constexpr Milliseconds request_limit{60'000};

class WorkerThread final : public Worker {
 public:
  WorkerThread(WorkerConfig config, LogSink& sink, OnLogLevel on_log_level)
      : config_(std::move(config)),
        log_(sink, "org.apache.kafka.connect.runtime.Worker"),
        on_log_level_(std::move(on_log_level)),
        configs_(make_log(config_.config_topic,
                          config_.exactly_once == ExactlyOnce::disabled ? "" : "connect-cluster-" + config_.group)),
        offsets_(config_.is_standalone ? make_file_log(config_.offset_file) : make_log(config_.offset_topic, ""),
                 config_.offset_topic.topic),
        statuses_(make_log(config_.status_topic, "")),
        environment_{config_, configs_, offsets_, statuses_, sink, [this] { membership_->wake(); }} {}

  ~WorkerThread() override { stop_logs(); }

  Result<void> start() override {
    auto membership =
        config_.is_standalone ? make_standalone_membership(config_) : make_group_membership(config_, configs_, log_);
    if (!membership) return std::unexpected(membership.error());
    membership_ = std::move(*membership);
    return on_success(and_then(and_then(configs_.start({environment_.on_status_change, on_log_level_}),
                                        [this] { return offsets_.start(); }),
                               [this] { return statuses_.start(); }),
                      [this] { thread_ = std::thread([this] { run(); }); });
  }

  void stop() override {
    change([this] { is_stopping_ = true; });
    membership_->wake();
    configs_.log().stop();  // ends the leader's writes
    thread_.join();
    stop_logs();
    jobs_.join_abandoned();
  }

  Result<void> ready() const override {
    if (auto loaded = loaded_logs(); !loaded) return loaded;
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
    const std::int64_t batch = restarts_taken_ + 1;
    membership_->wake();
    changed_.wait_for(lock, request_limit, [&] { return is_stopping_ || restarts_done_ >= batch; });
    return restarts_done_ >= batch ? ApiResult<>() : api_error(500, "Request timed out");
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
    return and_then(configs_.log().ready(), [this] { return statuses_.log().ready(); });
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
        const auto created = and_then(and_then(offsets_.log().create(), [this] { return statuses_.log().create(); }),
                                      [this] { return configs_.log().read_to_end(); });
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
    jobs_.reconcile({}, {}, {});
    if (!last->leader_url.empty()) jobs_.correct_statuses(configured_, {});
    membership_->leave();
  }

  void step() {
    const auto polled = membership_->poll(tick, configured_);
    const ViewPtr next = polled.value_or(std::make_shared<ClusterView>());
    bool has_changed = false;
    Jobs restarts;
    change([&] {
      has_changed = std::exchange(view_, next) != next;
      restarts.swap(restarts_);
      ++restarts_taken_;
    });
    if (configs_.offset() != snapshot_.offset) {
      snapshot_ = configs_.snapshot();
      configured_ = jobs_of(snapshot_.connectors);
      has_changed = true;
      membership_->wake();  // the next poll() may have to rebalance
    }
    if (has_changed || !restarts.empty()) jobs_.reconcile(snapshot_, *next, restarts);
    change([this] { restarts_done_ = restarts_taken_; });
    if (!polled) {
      report(std::unexpected(polled.error()));
      wait(tick);
    } else if (!next->leader_url.empty()) {
      jobs_.publish(*next);
      if (has_changed) next_upkeep_ms_ = 0;
      if (monotonic_ms() >= next_upkeep_ms_) upkeep(*next);
    }
  }

  void upkeep(const ClusterView& view) {
    jobs_.correct_statuses(configured_, view);
    report(view.is_leader ? writer_.complete(snapshot_.connectors) : Result<void>());
    next_upkeep_ms_ = monotonic_ms() + tick.count() / 2;
  }

  const WorkerConfig config_;
  Logger log_;
  OnLogLevel on_log_level_;
  ConfigStore configs_;
  OffsetStore offsets_;
  StatusStore statuses_;
  std::unique_ptr<Membership> membership_;
  const TaskEnvironment environment_;
  ConfigWriter writer_{environment_};
  LocalJobs jobs_{environment_, log_};

  // Only for the worker's thread.
  ConfigStore::Snapshot snapshot_;
  Jobs configured_;
  std::int64_t next_upkeep_ms_ = 0;

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  bool is_stopping_ = false;
  ViewPtr view_ = std::make_shared<ClusterView>();
  std::string problem_;
  Jobs restarts_;
  std::int64_t restarts_taken_ = 0;
  std::int64_t restarts_done_ = 0;
  std::thread thread_;
};

}  // namespace

std::unique_ptr<Worker> Worker::create(WorkerConfig config, LogSink& log, OnLogLevel on_log_level) {
  return std::make_unique<WorkerThread>(std::move(config), log, std::move(on_log_level));
}

}  // namespace highwater::connect
