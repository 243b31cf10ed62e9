#include "connect/runtime/cluster/local_jobs.h"

#include <algorithm>
#include <atomic>

#include "connect/runtime/config/topic_sets.h"

namespace highwater::connect {
namespace {

constexpr std::int64_t cancel_grace_ms = 2000;
constexpr std::int64_t status_repeat_ms = 2000;  // at most this often for progress, or to replace a stale record

// STOPPED takes effect when the tasks are removed.
TargetState task_target(TargetState target) { return target == TargetState::started ? target : TargetState::paused; }

// Empty if a router moves all topics away from it. Then its user may have no right to it.
std::string written_prefix(const ConnectorConfig& config) {
  if (!config.errors.empty()) return {};
  const std::string prefix = value_or_default(config.own.values(), "topic.prefix");
  const auto covers = [&](const TopicSet& it) { return it.is_prefix && (prefix + ".").starts_with(it.name); };
  return std::ranges::any_of(data_topics(config), covers) ? prefix : "";
}

}  // namespace

struct LocalJobs::Job {
  std::int64_t source_offset = -1;             // of the configuration or tasks that it was created from
  std::atomic<std::int64_t> seen_offset = -1;  // restart requests up to here have been served
  std::atomic<TargetState> target = TargetState::started;
  std::string failure;  // of the start
  std::optional<JobStatus> published;
  std::int64_t published_ms = 0;
  std::optional<CaptureJob> capture;  // without the state
  std::unique_ptr<TaskRunner> runner;

  Job() = default;
  Job(const Job&) = delete;
  Job& operator=(const Job&) = delete;
  ~Job() {
    if (runner) runner->join();
  }
};

std::string_view plugin_version() { return HIGHWATER_VERSION; }

LocalJobs::LocalJobs(const TaskEnvironment& environment, Logger log)
    : environment_(environment), log_(std::move(log)) {}
// Tasks call mark_changed() until they have ended.
LocalJobs::~LocalJobs() {
  jobs_.clear();
  stopping_.clear();
  abandoned_.clear();
}

bool LocalJobs::must_stop(const JobId& id, const Job& job, const ConnectorState& state) const {
  if (std::cmp_greater_equal(id.task, state.tasks.size())) return true;
  if (job.source_offset != (id.is_task() ? state.tasks_offset : state.config_offset)) return true;
  return std::ranges::any_of(state.restarts, [&](const auto& entry) {
    const auto& [request, offset] = entry;
    return offset > job.seen_offset && (request.includes_tasks || !id.is_task()) &&
           (!request.only_failed || status_of(job).state == JobState::failed);
  });
}

bool LocalJobs::may_start(const JobId& id, const ConnectorState& state, const ConnectorConfig& config) const {
  if (!id.is_task() || !config.errors.empty()) return true;
  const bool is_transactional = environment_.worker.exactly_once == ExactlyOnce::enabled && !config.type->is_sink();
  return state.has_current_tasks && state.target != TargetState::stopped && !(is_transactional && state.needs_fencing);
}

void LocalJobs::reconcile(const ConfigStore::Snapshot& configs, const ClusterView& view, const Jobs& restarts) {
  for (auto entry = jobs_.begin(); entry != jobs_.end();) {
    auto& [id, job] = *entry;
    const auto state = configs.connectors.find(id.connector);
    if (state != configs.connectors.end() && view.jobs.contains(id) && !restarts.contains(id) &&
        !must_stop(id, *job, *state->second)) {
      ++entry;
      continue;
    }
    if (id.is_task()) log_.info("Stopping task {}", id.text());
    std::unique_lock lock(mutex_);
    auto ending = jobs_.extract(entry++);
    lock.unlock();
    stop(ending.key(), std::move(ending.mapped()));
  }

  std::map<std::string, std::shared_ptr<const ConnectorConfig>> parsed;
  for (const JobId& id : view.jobs) {
    const auto found = configs.connectors.find(id.connector);
    if (found == configs.connectors.end() || std::cmp_greater_equal(id.task, found->second->tasks.size())) continue;
    const ConnectorState& state = *found->second;
    if (!jobs_.contains(id)) {
      // Any task of the connector may take over the work of a stopping one.
      if (is_stopping(id.connector)) continue;
      auto& config = parsed[id.connector];
      if (!config)
        config = std::make_shared<ConnectorConfig>(parse_connector_config(state.config, environment_.worker));
      if (!may_start(id, state, *config)) continue;
      JobPtr job = start(id, state, config);
      mark_changed(id);
      const std::lock_guard lock(mutex_);
      jobs_[id] = std::move(job);
    }
    Job& job = *jobs_[id];
    job.seen_offset = configs.offset;
    if (!id.is_task() && is_stopping(id.connector)) continue;
    if (job.target.exchange(state.target) == state.target) continue;
    mark_changed(id);
    if (job.runner) job.runner->set_target(task_target(state.target));
  }
}

LocalJobs::JobPtr LocalJobs::start(const JobId& id, const ConnectorState& state,
                                   const std::shared_ptr<const ConnectorConfig>& config) {
  auto job = std::make_unique<Job>();
  job->source_offset = id.is_task() ? state.tasks_offset : state.config_offset;
  job->failure = config->error_text();
  job->target = state.target;
  if (config->type != nullptr && !config->type->is_sink() && config->type->name.starts_with("io.debezium."))
    job->capture = {id.connector, written_prefix(*config)};
  if (!id.is_task()) {
    for (const auto& entry : config->warnings) log_.warn("Connector {}: {}", id.connector, entry.second);
    if (!job->failure.empty()) log_.error("Connector {} cannot run: {}", id.connector, job->failure);
  }
  if (!id.is_task() || !job->failure.empty()) return job;
  auto pipeline = Pipeline::create(*config);
  if (!pipeline) {
    job->failure = config->secrets.redact(pipeline.error().text);
    return job;
  }
  log_.info("Starting task {}", id.text());
  const auto make = config->type->is_sink() ? make_sink_runner : make_source_runner;
  job->runner =
      make(environment_, {id, static_cast<int>(state.tasks.size()), state.tasks_offset, config}, std::move(*pipeline));
  job->runner->set_target(task_target(state.target));
  return job;
}

void LocalJobs::stop(const JobId& id, JobPtr job) {
  if (!job->runner) return;
  job->runner->set_target(TargetState::stopped);
  if (job->runner->wait_until_ended(0)) return;  // it had failed
  stopping_[id] = {std::move(job), monotonic_ms() + environment_.worker.shutdown_timeout_ms};
}

bool LocalJobs::collect_stopped() {
  if (stopping_.empty()) return false;
  std::erase_if(abandoned_, [](const JobPtr& job) { return job->runner->wait_until_ended(0); });
  const std::size_t count = stopping_.size();
  const std::int64_t now = monotonic_ms();
  for (auto entry = stopping_.begin(); entry != stopping_.end();) {
    StoppingTask& task = entry->second;
    TaskRunner& runner = *task.job->runner;
    bool is_done = runner.wait_until_ended(0);
    if (!is_done && now >= task.deadline_ms) {
      is_done = runner.is_cancelled();
      if (is_done) {
        runner.log().warn("The task did not stop within task.shutdown.graceful.timeout.ms");
        abandoned_.push_back(std::move(task.job));
      } else {
        runner.cancel();
        task.deadline_ms = now + cancel_grace_ms;
      }
    }
    entry = is_done ? stopping_.erase(entry) : std::next(entry);
  }
  return stopping_.size() != count;
}

std::int64_t LocalJobs::next_stop_deadline_ms() const {
  std::int64_t deadline_ms = INT64_MAX;
  for (const auto& [id, task] : stopping_) deadline_ms = std::min(deadline_ms, task.deadline_ms);
  return deadline_ms;
}

Jobs LocalJobs::stopping() const {
  Jobs ids;
  for (const auto& [id, task] : stopping_) ids.insert(ids.end(), id);
  return ids;
}

bool LocalJobs::is_stopping(const std::string& connector) const {
  const auto first = stopping_.lower_bound({connector});
  return first != stopping_.end() && first->first.connector == connector;
}

void LocalJobs::stop_all() {
  reconcile({}, {}, {});
  while (!stopping_.empty()) {
    stopping_.begin()->second.job->runner->wait_until_ended(next_stop_deadline_ms());
    collect_stopped();
  }
}

void LocalJobs::join_abandoned() { abandoned_.clear(); }

JobStatus LocalJobs::status_of(const Job& job) const {
  JobStatus status{.state = JobState::running};
  if (job.runner) {
    status = job.runner->status();
  } else if (job.target == TargetState::stopped) {
    status.state = JobState::stopped;
  } else if (!job.failure.empty()) {
    status = {.state = JobState::failed, .trace = job.failure};
  } else if (job.target == TargetState::paused) {
    status.state = JobState::paused;
  }
  status.worker = environment_.worker.id;
  status.version = plugin_version();
  return status;
}

bool LocalJobs::mark_changed(const JobId& id) {
  const std::lock_guard lock(changed_mutex_);
  return changed_.insert(id).second && changed_.size() == 1;
}

void LocalJobs::check_later(const JobId& id) {
  if (unconfirmed_ids_.insert(id).second) unconfirmed_.emplace_back(monotonic_ms() + status_repeat_ms, id);
}

std::int64_t LocalJobs::publish(const Jobs& configured, const ClusterView& view) {
  std::unique_lock lock(changed_mutex_);
  Jobs ids = std::exchange(changed_, {});
  lock.unlock();
  for (const std::int64_t now = monotonic_ms(); !unconfirmed_.empty() && unconfirmed_.front().first <= now;
       unconfirmed_.pop_front())
    ids.insert(unconfirmed_ids_.extract(unconfirmed_.front().second));
  for (const JobId& id : ids) {
    const auto job = jobs_.find(id);
    // A write may be lost, so it is checked like one that was put off.
    const bool is_settled =
        job != jobs_.end() ? publish_status(id, *job->second, view) : correct_status(id, configured, view);
    if (!is_settled) check_later(id);
  }
  return unconfirmed_.empty() ? INT64_MAX : unconfirmed_.front().first;
}

// Returns true if the record is up to date.
bool LocalJobs::publish_status(const JobId& id, Job& job, const ClusterView& view) {
  const std::int64_t now = monotonic_ms();
  if (job.published && job.published->state == status_of(job).state && now - job.published_ms < status_repeat_ms)
    return false;
  if (job.runner) job.runner->watch_status();
  JobStatus status = status_of(job);
  const bool is_news = !job.published || job.published->state != status.state;
  status.generation = is_news ? view.generation : job.published->generation;
  if (!is_news && environment_.statuses.find(id) == status) return true;
  environment_.statuses.put(id, status);
  job.published = std::move(status);
  job.published_ms = now;
  return false;
}

// The same for a job that does not run here.
bool LocalJobs::correct_status(const JobId& id, const Jobs& configured, const ClusterView& view) {
  const std::optional<JobStatus> status = environment_.statuses.find(id);
  if (!status || is_stopping(id.connector)) return true;
  const bool is_own = status->worker == environment_.worker.id;
  if (!is_own && (!view.is_leader || view.workers.contains(status->worker))) return true;
  if (!configured.contains(id)) {
    environment_.statuses.put(id, std::nullopt);
    return false;
  }
  if (status->state == JobState::unassigned || !(is_own || view.waiting.contains(id))) return true;
  environment_.statuses.put(
      id, JobStatus{.worker = status->worker, .version = status->version, .generation = status->generation});
  return false;
}

void LocalJobs::correct_statuses(const Jobs& configured, const ClusterView& view) {
  for (const JobId& id : environment_.statuses.jobs())
    if (!jobs_.contains(id) && !correct_status(id, configured, view)) check_later(id);
}

std::optional<JobStatus> LocalJobs::status(const JobId& id) const {
  const ConnectorPtr state = environment_.configs.find(id.connector);
  const std::lock_guard lock(mutex_);
  const auto found = jobs_.find(id);
  if (found == jobs_.end()) return std::nullopt;
  JobStatus status = status_of(*found->second);
  // reconcile() is about to replace this job. A user who has just corrected or restarted it must not take the old
  // failure for the result.
  if (status.state == JobState::failed && state && must_stop(id, *found->second, *state))
    return JobStatus{.worker = status.worker};
  return status;
}

std::map<JobId, std::shared_ptr<const TaskReport>> LocalJobs::reports() const {
  std::map<JobId, std::shared_ptr<const TaskReport>> reports;
  const std::lock_guard lock(mutex_);
  for (const auto& [id, job] : jobs_)
    if (auto report = job->runner ? job->runner->report() : nullptr) reports.emplace(id, std::move(report));
  return reports;
}

void LocalJobs::hasten_commits(const std::string& connector) const {
  const std::lock_guard lock(mutex_);
  for (auto job = jobs_.lower_bound({connector}); job != jobs_.end() && job->first.connector == connector; ++job)
    if (job->second->runner) job->second->runner->hasten_commit();
}

std::vector<CaptureJob> LocalJobs::captures() const {
  std::vector<CaptureJob> captures;
  const std::lock_guard lock(mutex_);
  for (const auto& [id, job] : jobs_) {
    if (!job->capture || id.task > 0) continue;
    const ConnectorPtr state = environment_.configs.find(id.connector);
    if (!state || id.is_task() == (state->tasks.empty() || state->target == TargetState::stopped)) continue;
    captures.push_back(*job->capture);
    captures.back().status = status_of(*job);
    if (job->runner) captures.back().facts = job->runner->capture_facts();
  }
  return captures;
}

void LocalJobs::for_each(const std::function<void(const JobId&, const JobStatus&, const TaskCounters*)>& visit) const {
  const std::lock_guard lock(mutex_);
  for (const auto& [id, job] : jobs_) visit(id, status_of(*job), job->runner ? &job->runner->counters() : nullptr);
}

}  // namespace highwater::connect
