#include "sql/runtime/persistent_queries.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <system_error>
#include <utility>
#include <vector>

#include "common/io/linux/clock.h"
#include "common/io/linux/wait.h"
#include "sql/execution/recomputed_rows.h"
#include "sql/plan/step_order.h"
#include "sql/runtime/capture_watch.h"
#include "streams/state/page_cache.h"

namespace highwater::sql {
namespace {

// A topic that a recomputed table reads is read from the earliest position that a step needs.
StartPositions first_positions(const Plan& plan) {
  StartPositions own;
  for (const ReadStart& start : plan.starts) own[{start.topic, start.partition}] = {start.topic_id, start.offset};
  if (plan.recomputed.empty()) return own;
  std::map<std::string, StartPositions> by_topic;
  for (const auto& [source, reader] : source_reads(plan)) {
    const StartPositions needed = start_positions(*reader, source->topic);
    StartPositions& first = by_topic.try_emplace(source->topic, needed).first->second;
    std::erase_if(first, [&](const auto& entry) { return !needed.contains(entry.first); });
    for (auto& [partition, position] : first)
      if (needed.at(partition).offset < position.offset) position = needed.at(partition);
  }
  StartPositions all;
  for (auto& [topic, positions] : by_topic) all.merge(positions);
  return all;
}

}  // namespace

PersistentQueries::PersistentQueries(const ServerSettings& settings, const CommandLog& commands,
                                     ProcessingLogWriter& processing_log, ServerGroup& servers, streams::CutLog& cuts,
                                     Logger log)
    : settings_(settings),
      commands_(commands),
      processing_log_(processing_log),
      servers_(servers),
      cuts_(cuts),
      log_(std::move(log)),
      memory_(streams::create_memory_pool(settings.cache_bytes, settings.block_cache_bytes)),
      pages_(std::make_shared<streams::PageCache>(settings.cache_bytes)),
      starter_(settings.runtime.create_task([this] { return activate(); })) {}

void PersistentQueries::start() { starter_.wake(); }

kafka::Milliseconds PersistentQueries::activate() {
  if (!commands_.replayed()) return kafka::Milliseconds(20);
  std::unique_lock lock(mutex_);
  if (!is_active_) {
    lock.unlock();
    if (commands_.healthy()) delete_unused_directories(*commands_.state());
    lock.lock();
    is_active_ = true;
  }
  list_stopped();
  lock.unlock();
  reconcile();
  return kafka::Task::until_woken;
}

// Every server runs every query, so each finds this out by itself. It needs the lock.
void PersistentQueries::list_stopped() {
  std::set<std::string> ids;
  const LogStatePtr state = commands_.state();
  for (const auto& [id, query] : state->engine.queries())
    // The rows of a captured table are whole only at the cuts of its query, so their readers always wait for it.
    if (const auto entry = entries_.find({id, query.sequence});
        entry != entries_.end() && query.plan->published_as.empty() && entry->second.supervisor->lacks_topic())
      ids.insert(application_id(settings_, query));
  if (ids != *stopped_) stopped_ = std::make_shared<std::set<std::string>>(std::move(ids));
}

ApplicationIds PersistentQueries::stopped() const {
  const std::lock_guard lock(mutex_);
  return stopped_;
}

void PersistentQueries::stop() {
  starter_.stop();
  std::unique_lock lock(mutex_);
  is_active_ = false;
  std::vector<SupervisorPtr> closing = std::exchange(terminated_, {});
  for (const auto& [id, entry] : std::exchange(entries_, {})) closing.push_back(entry.supervisor);
  replaced_.clear();
  lock.unlock();
  for (const SupervisorPtr& supervisor : closing) supervisor->stop();
  for (const SupervisorPtr& supervisor : closing) supervisor->close();
}

// Of queries that were terminated while this server was down.
void PersistentQueries::delete_unused_directories(const LogState& state) const {
  std::set<std::string> used;
  for (const auto& [id, query] : state.engine.queries())
    used.insert({application_id(settings_, query), application_id(settings_, query.latest())});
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

// In the order of entries_. The log of cuts learns of each query before that starts.
std::vector<PersistentQueries::Wanted> PersistentQueries::choose_wanted(const LogState& state,
                                                                        std::list<PersistentQuery>& successors) {
  const TopicWriters topics(settings_, state, stopped_);
  CutRoles roles(settings_, state.engine, std::move(cut_uses_));
  std::vector<Wanted> wanted;
  std::map<std::string, streams::CutRole> members;
  std::set<std::string> captured;
  const auto add = [&](const PersistentQuery& query) {
    streams::Writers writers = topics.upstream_of(*query.plan);
    const streams::CutRole role = roles.of(query, writers);
    wanted.emplace_back(&query, std::move(writers), role);
    if (role != streams::CutRole::none) members[application_id(settings_, query)] = role;
  };
  for (const auto& [id, query] : state.engine.queries()) {
    if (query.is_frozen) successors.emplace_back(query).paused = true;
    add(query.is_frozen ? successors.back() : query);
    if (!query.successor) continue;
    PersistentQuery& successor = successors.emplace_back(*query.successor);
    successor.paused = query.paused;
    successor.resumes = query.resumes;
    add(successor);
  }
  for (const auto& [name, source] : state.engine.catalog().sources)
    if (is_captured(*source)) captured.insert(source->topic);
  cut_uses_ = roles.take_uses();
  cuts_.set_members(std::move(members), std::move(captured));
  return wanted;
}

PersistentQueries::Entry PersistentQueries::create(const Wanted& wanted) {
  const PersistentQuery& query = *wanted.query;
  servers_.start();
  streams::ApplicationOptions options{.memory = memory_, .start_positions = first_positions(*query.plan)};
  options.on_change = starter_.waker();
  options.writers = wanted.writers;
  return {std::make_shared<QuerySupervisor>(settings_, query, holds_.contains(query.id) ? holds_.at(query.id) : "",
                                            std::move(options), cuts_, wanted.cut_role,
                                            processing_log_.for_query(query.id), log_),
          query.stage,
          query.plan,
          query.paused,
          query.resumes,
          wanted.writers,
          wanted.cut_role,
          query.indexes};
}

void PersistentQueries::update(Entry& entry, Wanted wanted) {
  const PersistentQuery& query = *wanted.query;
  if (entry.writers != wanted.writers) entry.supervisor->set_writers(entry.writers = std::move(wanted.writers));
  if (entry.cut_role != wanted.cut_role) entry.supervisor->set_cut_role(entry.cut_role = wanted.cut_role);
  if (entry.plan == query.plan && entry.paused == query.paused && entry.resumes == query.resumes &&
      entry.stage == query.stage && entry.indexes == query.indexes)
    return;
  if (entry.plan != query.plan) replaced_.push_back(entry.supervisor);
  entry = {entry.supervisor, query.stage,   query.plan,     query.paused,
           query.resumes,    entry.writers, entry.cut_role, query.indexes};
  entry.supervisor->update(query);
}

PersistentQueries::Entries::iterator PersistentQueries::terminate(Entries::iterator entry, const LogState& state) {
  const std::string id = entry->first.first;
  using enum QuerySupervisor::Ending;
  terminated_.emplace_back(entry->second.supervisor)
      ->terminate(state.engine.queries().contains(id) ? replaced : dropped);
  const auto next = entries_.erase(entry);
  if (const auto other = entries_.lower_bound({id, 0}); other == entries_.end() || other->first.first != id)
    holds_.erase(id);
  return next;
}

// It runs after every command, so it walks both maps together.
void PersistentQueries::reconcile() {
  const std::lock_guard lock(mutex_);
  if (!is_active_) return;
  const LogStatePtr state = commands_.state();
  std::list<PersistentQuery> successors;
  auto entry = entries_.begin();
  for (Wanted& wanted : choose_wanted(*state, successors)) {
    const Entries::key_type key{wanted.query->id, wanted.query->sequence};
    while (entry != entries_.end() && entry->first < key) entry = terminate(entry, *state);
    if (entry == entries_.end() || entry->first != key) entry = entries_.emplace_hint(entry, key, create(wanted));
    update(entry->second, std::move(wanted));
    ++entry;
  }
  while (entry != entries_.end()) entry = terminate(entry, *state);
  const Instant passed = io::deadline_after(kafka::Milliseconds(0));
  std::erase_if(replaced_, [&](const SupervisorPtr& supervisor) { return supervisor->wait_until_current(passed); });
  std::erase_if(terminated_, [](const SupervisorPtr& supervisor) { return supervisor->is_finished(); });
  for (const std::function<void()>& notify : on_reconciled_) notify();
}

void PersistentQueries::hold(const std::string& query_id, const std::string& reason) {
  const std::lock_guard lock(mutex_);
  const bool has_changed = std::exchange(holds_[query_id], reason) != reason;
  if (reason.empty()) holds_.erase(query_id);
  if (!has_changed) return;
  starter_.wake();
  for (auto entry = entries_.lower_bound({query_id, 0}); entry != entries_.end() && entry->first.first == query_id;
       ++entry)
    entry->second.supervisor->hold(reason);
}

void PersistentQueries::warn(const PersistentQuery& query, const std::string& text) const {
  if (const auto supervisor = find(query)) supervisor->warn(text);
}

bool PersistentQueries::is_outdated(const PersistentQuery& query) const {
  const LogStatePtr state = commands_.state();
  const auto found = state->engine.queries().find(query.id);
  return found == state->engine.queries().end() || found->second.plan != query.plan;
}

bool PersistentQueries::has_moved_keys(const PersistentQuery& query) const {
  const auto supervisor = find(query);
  return supervisor && supervisor->has_moved_keys();
}

void PersistentQueries::settle() {
  reconcile();
  std::unique_lock lock(mutex_);
  std::vector<SupervisorPtr> outdated = replaced_;
  outdated.insert(outdated.end(), terminated_.begin(), terminated_.end());
  lock.unlock();
  const Instant deadline = io::deadline_after(kafka::Milliseconds(15'000));
  for (const SupervisorPtr& supervisor : outdated) supervisor->wait_until_current(deadline);
}

PersistentQueries::SupervisorPtr PersistentQueries::find(const PersistentQuery& query) const {
  const std::lock_guard lock(mutex_);
  const auto found = entries_.find({query.id, query.sequence});
  return found == entries_.end() ? nullptr : found->second.supervisor;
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

QueryHealth PersistentQueries::health(const PersistentQuery& query) const {
  const auto supervisor = find(query);
  return supervisor ? supervisor->health() : QueryHealth();
}

std::optional<RecordErrorCounter> PersistentQueries::record_errors(const PersistentQuery& query) const {
  const auto supervisor = find(query);
  return supervisor ? std::optional(supervisor->record_errors()) : std::nullopt;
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
    out.counter("highwater_sql_query_dropped_total", "Records that were dropped because they were late or had no key.")
        .add(labels, status.dropped);
    for (const DropKind& kind : drop_kinds)
      out.counter("highwater_sql_query_drops_total", "Records that a query has dropped, by cause.")
          .add({{"query", id}, {"cause", std::string(kind.label)}}, found.counts.drops.*kind.count);
    std::int64_t waited_ms = 0;
    for (const streams::Wait& wait : status.waits) waited_ms = std::max(waited_ms, io::read_wall().ms - wait.since);
    out.gauge("highwater_sql_query_wait_seconds",
              "How long a query has been waiting for another query or for a transaction.")
        .add(labels, waited_ms / 1000);
    out.counter("highwater_sql_query_late_total",
                "Records that came too late for their window or for a stream-table join.")
        .add(labels, found.counts.late);
    out.counter("highwater_sql_query_out_of_order_total",
                "Records that updated a table row after a record with a later timestamp.")
        .add(labels, found.counts.out_of_order);
    out.counter("highwater_sql_query_missed_lookups_total", "Records of a stream that found no row in a joined table.")
        .add(labels, found.counts.missed_lookups);
    out.counter("highwater_sql_query_outliers_total",
                "Records whose timestamp was so far in the future that it was not used to close windows.")
        .add(labels, found.counts.outliers);
    std::uint64_t held = status.waiting;
    for (const streams::Held& each : status.held) held += each.rows;
    out.gauge("highwater_sql_query_held_rows", "Rows that are waiting for a window to close or for another query.")
        .add(labels, held);
    out.counter("highwater_sql_query_errors_total", "Records that could not be read or written.")
        .add(labels, status.errors);
    out.counter("highwater_sql_query_restored_total", "Changelog records that were replayed.")
        .add(labels, status.restored);
    out.counter("highwater_sql_query_restarts_total", "Restarts after a failure.").add(labels, found.life.retries);
    out.counter(
           "highwater_sql_query_warnings_total",
           "Times that a query logged a warning and continued after an unexpected change to its topics or offsets.")
        .add(labels, found.warning_count);
    out.gauge("highwater_sql_query_lag", "Input records that this server has yet to process.").add(labels, status.lag);
    out.gauge("highwater_sql_query_tasks", "Tasks on this server, including standby tasks.")
        .add(labels, status.tasks.size());
    out.gauge("highwater_sql_query_cache_bytes", "Bytes of state in the write cache.").add(labels, status.cache_bytes);
  }
  for (const auto& [name, count] : counts)
    out.gauge("highwater_sql_persistent_queries", "Persistent queries by state.").add({{"state", name}}, count);
}

std::string_view state_name(const PersistentQuery& query, const QueryReport& report) {
  if (!report.hold_reason.empty()) return "PAUSED";
  if (report.life.state == supervisor::State::retrying || report.life.state == supervisor::State::failed)
    return "ERROR";
  return query.paused ? "PAUSED" : "RUNNING";
}

std::string_view phase_name(const QueryReport& report) {
  if (report.life.state == supervisor::State::failed) return "FAILED";
  if (report.life.state == supervisor::State::retrying) return "RETRYING";
  if (report.life.state != supervisor::State::running) return "STARTING";
  if (report.status.state == streams::State::restoring) return "RESTORING";
  if (report.status.state == streams::State::paused) return "PAUSED";
  return report.status.state == streams::State::running ? "RUNNING" : "REBALANCING";
}

}  // namespace highwater::sql
