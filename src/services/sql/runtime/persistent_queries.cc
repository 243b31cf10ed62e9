#include "services/sql/runtime/persistent_queries.h"

#include <filesystem>
#include <set>
#include <system_error>
#include <vector>

namespace highwater::sql {

PersistentQueries::PersistentQueries(const ServerSettings& settings, const CommandLog& commands,
                                     ProcessingLogWriter& processing_log, Logger log)
    : settings_(settings),
      commands_(commands),
      processing_log_(processing_log),
      log_(std::move(log)),
      memory_(streams::create_memory_pool(settings.cache_bytes, settings.block_cache_bytes)) {}

void PersistentQueries::start() {
  starter_ = Thread([this] {
    while (!commands_.replayed())
      if (stopped_.wait(kafka::Milliseconds(20))) return;
    if (commands_.healthy()) delete_unused_directories(*commands_.state());
    {
      const std::lock_guard lock(mutex_);
      is_active_ = true;
    }
    reconcile();
  });
}

void PersistentQueries::stop() {
  stopped_.stop();
  starter_ = {};
  decltype(supervisors_) closing;
  const std::lock_guard lock(mutex_);
  is_active_ = false;
  closing.swap(supervisors_);
  for (const auto& [id, supervisor] : closing) supervisor->stop();
}

// Of queries that were terminated while this server was down.
void PersistentQueries::delete_unused_directories(const LogState& state) const {
  std::set<std::string> used;
  for (const auto& [id, query] : state.engine.queries()) used.insert(application_id(settings_, query));
  std::error_code error;
  for (std::filesystem::directory_iterator entry(settings_.streams.at("state.dir"), error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (!name.starts_with(settings_.prefix() + "query_") || used.contains(name)) continue;
    kafka::Config config = settings_.streams;
    config["application.id"] = name;
    if (const auto deleted = streams::Application::delete_local_state(config); !deleted)
      log_.warn("Cannot delete the unused state of {}: {}", name, deleted.error().text);
  }
}

void PersistentQueries::reconcile() {
  const std::lock_guard lock(mutex_);
  if (!is_active_) return;
  const LogStatePtr state = commands_.state();
  std::set<std::string> wanted;
  for (auto [id, query] : state->engine.queries()) {
    query.paused = query.paused || (holds_.contains(id) && !holds_.at(id).empty());
    std::shared_ptr<QuerySupervisor>& supervisor = supervisors_[*wanted.insert(application_id(settings_, query)).first];
    if (supervisor) {
      supervisor->update(query);
      continue;
    }
    supervisor = std::make_shared<QuerySupervisor>(
        settings_, query,
        streams::ApplicationOptions{.memory = memory_, .start_positions = *state->start_offsets.at(id)},
        processing_log_.for_query(id), log_);
  }
  for (const auto& [id, supervisor] : supervisors_)
    if (!wanted.contains(id)) supervisor->terminate();
  std::erase_if(supervisors_, [](const auto& entry) { return entry.second->is_finished(); });
}

void PersistentQueries::hold(const std::string& query_id, const std::string& reason) {
  if (const std::lock_guard lock(mutex_); std::exchange(holds_[query_id], reason) == reason) return;
  reconcile();
}

void PersistentQueries::settle() {
  reconcile();
  std::unique_lock lock(mutex_);
  const auto supervisors = supervisors_;
  lock.unlock();
  const Deadline deadline(kafka::Milliseconds(15'000));
  for (const auto& [id, supervisor] : supervisors) supervisor->wait_until_current(deadline);
}

std::shared_ptr<QuerySupervisor> PersistentQueries::find(const PersistentQuery& query) const {
  const std::lock_guard lock(mutex_);
  const auto found = supervisors_.find(application_id(settings_, query));
  return found == supervisors_.end() ? nullptr : found->second;
}

RunningQueryPtr PersistentQueries::running(const PersistentQuery& query) const {
  const auto supervisor = find(query);
  const RunningQueryPtr found = supervisor ? supervisor->running() : nullptr;
  return found && found->plan == query.plan ? found : nullptr;
}

QueryReport PersistentQueries::report(const PersistentQuery& query) const {
  const auto supervisor = find(query);
  return supervisor ? supervisor->report() : QueryReport();
}

void PersistentQueries::write_metrics(metrics::TextWriter& out) const {
  if (!commands_.replayed()) return;
  const LogStatePtr state = commands_.state();
  std::map<std::string_view, std::size_t> counts = {{"RUNNING", 0}, {"PAUSED", 0}, {"ERROR", 0}};
  for (const auto& [id, query] : state->engine.queries()) {
    const QueryReport found = report(query);
    const streams::Status& status = found.status;
    const metrics::Labels labels{{"query", id}};
    ++counts[state_name(query, found)];
    out.counter("highwater_sql_query_consumed_total", "Records that a query has read.").add(labels, status.consumed);
    out.counter("highwater_sql_query_produced_total", "Records that a query has written.").add(labels, status.produced);
    out.counter("highwater_sql_query_dropped_total", "Records that were late or had no key.")
        .add(labels, status.dropped);
    out.counter("highwater_sql_query_errors_total", "Records that could not be read or written.")
        .add(labels, status.errors);
    out.counter("highwater_sql_query_restored_total", "Changelog records that were replayed.")
        .add(labels, status.restored);
    out.counter("highwater_sql_query_restarts_total", "Restarts after a failure.").add(labels, found.restarts);
    out.gauge("highwater_sql_query_lag", "Input records that this server has yet to process.").add(labels, status.lag);
    out.gauge("highwater_sql_query_tasks", "Tasks on this server, with standbys.").add(labels, status.tasks.size());
    out.gauge("highwater_sql_query_cache_bytes", "State in the write cache.").add(labels, status.cache_bytes);
  }
  for (const auto& [name, count] : counts)
    out.gauge("highwater_sql_persistent_queries", "Persistent queries by state.").add({{"state", name}}, count);
}

std::string_view state_name(const PersistentQuery& query, const QueryReport& report) {
  if (report.status.state == streams::State::failed) return "ERROR";
  return query.paused ? "PAUSED" : "RUNNING";
}

}  // namespace highwater::sql
