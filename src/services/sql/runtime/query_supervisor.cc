#include "services/sql/runtime/query_supervisor.h"

#include <fmt/core.h>

#include <algorithm>

#include "services/sql/runtime/cluster.h"

namespace highwater::sql {
namespace {

using kafka::Milliseconds;

constexpr std::size_t max_failures = 10;
// Longer than a crashed server stays in the query's group.
constexpr Milliseconds deletion_limit{120'000};

bool has_own_cache(const PersistentQuery& query) {
  return query.properties.contains("statestore.cache.max.bytes") ||
         query.properties.contains("cache.max.bytes.buffering");
}

}  // namespace

std::string application_id(const ServerSettings& settings, const PersistentQuery& query) {
  const std::string suffix = fmt::format("_{}", query.sequence);
  return settings.prefix() + "query_" + query.id + (query.id.ends_with(suffix) ? "" : suffix);
}

QuerySupervisor::QuerySupervisor(const ServerSettings& settings, PersistentQuery query,
                                 streams::ApplicationOptions options, ProcessingLog processing_log, Logger log)
    : settings_(settings),
      options_(std::move(options)),
      context_{settings.registry, std::move(processing_log)},
      log_(std::move(log)),
      query_(std::move(query)),
      thread_([this] { run(); }) {}

void QuerySupervisor::update(const PersistentQuery& query) {
  const std::lock_guard lock(mutex_);
  if (query.plan == query_.plan && query.paused == query_.paused) return;
  query_ = query;
  if (running_) query.paused ? running_->application.pause() : running_->application.resume();
  changed_.notify_all();
}

void QuerySupervisor::terminate() {
  const std::lock_guard lock(mutex_);
  is_terminated_ = true;
  changed_.notify_all();
}

void QuerySupervisor::stop() {
  const std::lock_guard lock(mutex_);
  is_stopping_ = true;
  changed_.notify_all();
}

void QuerySupervisor::wait_until_current(const Deadline& deadline) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, deadline.remaining(), [this] { return !active_plan_ || !is_outdated(active_plan_); });
}

bool QuerySupervisor::is_finished() const {
  const std::lock_guard lock(mutex_);
  return is_finished_;
}

RunningQueryPtr QuerySupervisor::running() const {
  const std::lock_guard lock(mutex_);
  return running_;
}

QueryReport QuerySupervisor::report() const {
  const std::lock_guard lock(mutex_);
  QueryReport report = report_;
  if (running_) report.status = running_->application.status();
  return report;
}

kafka::Config QuerySupervisor::config_of(const PersistentQuery& query) const {
  kafka::Config config = settings_.streams;
  if (has_own_cache(query)) config.erase("statestore.cache.max.bytes");
  for (const auto& [name, value] : query.properties)
    if (!name.starts_with("ksql.")) config[name] = value;
  config["application.id"] = application_id(settings_, query);
  config["auto.offset.reset"] = "earliest";  // `latest` became start offsets when the query was created
  return config;
}

SqlResult<RunningQueryPtr> QuerySupervisor::start(const PersistentQuery& query) {
  HW_ASSIGN(Topology topology, persistent_topology(*query.plan, *query.target, context_));
  streams::ApplicationOptions options = options_;
  options.on_error = topology.on_error;
  options.starts_paused = query.paused;
  if (has_own_cache(query)) options.memory = nullptr;
  auto application = streams::Application::start(topology.graph, config_of(query), std::move(options));
  if (!application) return cluster_error("Cannot start", application.error());
  return std::make_shared<RunningQuery>(RunningQuery{query.plan, std::move(topology.table), std::move(*application)});
}

void QuerySupervisor::supervise(const RunningQueryPtr& running) {
  std::unique_lock lock(mutex_);
  running_ = running;
  query_.paused ? running->application.pause() : running->application.resume();
  while (!changed_.wait_for(lock, Milliseconds(500), [&] { return is_outdated(running->plan); }) &&
         running->application.status().state != streams::State::failed)
    continue;
  running_.reset();
}

void QuerySupervisor::back_off(const PersistentQuery& query, const Error& error, Milliseconds delay) {
  std::unique_lock lock(mutex_);
  if (is_outdated(query.plan)) return;
  log_.error("Query {} failed and restarts in {} ms: {}", query.id, delay.count(), error.text);
  report_.failures.push_back({now_ms(), error.text});
  if (report_.failures.size() > max_failures) report_.failures.pop_front();
  report_.status.state = streams::State::failed;
  changed_.wait_for(lock, delay, [&] { return is_outdated(query.plan); });
  report_.status.state = streams::State::rebalancing;
  ++report_.restarts;
}

void QuerySupervisor::run() {
  std::unique_lock lock(mutex_);
  for (Milliseconds delay = settings_.first_retry; !is_stopping_ && !is_terminated_; lock.lock()) {
    const PersistentQuery query = query_;
    active_plan_ = query.plan;
    lock.unlock();
    const Deadline stable(settings_.last_retry);
    SqlResult<RunningQueryPtr> running = start(query);
    if (running) {
      log_.info("Started query {}", query.id);
      supervise(*running);
      if (const auto closed = (*running)->application.close(); !closed) running = invalid(closed.error().text);
    }
    lock.lock();
    active_plan_.reset();
    changed_.notify_all();
    lock.unlock();
    if (running || stable.has_passed()) delay = settings_.first_retry;
    if (running) continue;
    back_off(query, running.error(), delay);
    if (running.error().kind != ErrorKind::unavailable) delay = std::min(delay * 2, settings_.last_retry);
  }
  if (is_terminated_) {
    const PersistentQuery query = query_;
    lock.unlock();
    delete_state(query);
    lock.lock();
  }
  is_finished_ = true;
}

// The brokers refuse this until the last server has left the group.
void QuerySupervisor::delete_state(const PersistentQuery& query) {
  const kafka::Config config = config_of(query);
  if (const auto deleted = streams::Application::delete_local_state(config); !deleted)
    log_.warn("Cannot delete the local state of query {}: {}", query.id, deleted.error().text);
  const SqlResult<Topology> topology = persistent_topology(*query.plan, *query.target, context_);
  for (const Deadline deadline(deletion_limit); topology;) {
    const auto deleted = streams::Application::delete_cluster_state(topology->graph, config);
    if (deleted) return log_.info("Terminated query {}", query.id);
    std::unique_lock lock(mutex_);
    if (deadline.has_passed() || changed_.wait_for(lock, Milliseconds(2000), [this] { return is_stopping_; }))
      return log_.warn("Cannot delete the group and topics {}*: {}", config.at("application.id"), deleted.error().text);
  }
}

}  // namespace highwater::sql
