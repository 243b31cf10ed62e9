#include "sql/runtime/query_supervisor.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/io/linux/clock.h"
#include "common/io/linux/wait.h"
#include "sql/execution/index_order.h"
#include "sql/plan/event_time.h"
#include "sql/plan/step_order.h"
#include "sql/runtime/rows_topic.h"
#include "sql/runtime/staged_rows.h"
#include "streams/operators/topics.h"
#include "streams/runtime/cut_log.h"
#include "streams/runtime/job_runner.h"

namespace highwater::sql {
namespace {

using kafka::Milliseconds;
using streams::read_clocks;

constexpr std::size_t max_messages = 10;
// Longer than a crashed server stays in the query's group.
constexpr Milliseconds deletion_limit{120'000};
constexpr Milliseconds deletion_retry{2'000};
constexpr Milliseconds recovery_check{200};  // from a restart until the query has shown that it works
constexpr Milliseconds longest_retry = std::chrono::days(365);

bool has_own_cache(const PersistentQuery& query) {
  return query.properties.contains("statestore.cache.max.bytes") ||
         query.properties.contains("cache.max.bytes.buffering");
}

// Otherwise a result is no older than its input.
bool has_timestamp_column(const PersistentQuery& query) {
  return !query.target->timestamp_column.empty() ||
         std::ranges::any_of(query.plan->analysis.sources,
                             [](const AliasedSource& read) { return !read.source->timestamp_column.empty(); });
}

supervisor::Options retry_options(const ServerSettings& settings, const PersistentQuery& query) {
  return {.first_delay = Duration::from_ms(std::min(settings.first_retry, longest_retry).count()),
          .longest_delay =
              Duration::from_ms(std::min(std::max(settings.first_retry, settings.last_retry), longest_retry).count()),
          .seed = query.sequence};
}

void add_message(std::deque<QueryMessage>& messages, std::string text) {
  messages.push_back({io::read_wall().ms, std::move(text)});
  if (messages.size() > max_messages) messages.pop_front();
}

// Where versions are skipped by choice, none can be out of order. Nor can rows that leave by the clock.
RecordCounts counts_of(const RunningQuery& query, const streams::Status& status) {
  const Plan& plan = *query.plan;
  const bool has_versions = (keeps_versions(plan) || !skips_versions(plan)) && !depends_on_wall_clock(plan);
  return {status.late, has_versions ? status.out_of_order : 0, status.missed_lookups, status.outliers, status.drops};
}

// A query that replaces another one has caught up before it takes over.
FaultLedger::Options fault_options(const ServerSettings& settings, const PersistentQuery& query) {
  return {.starts_filling = query.stage == QueryStage::live && !query.predecessor,
          .texts = Faults::Texts{settings.processing_log.includes_causes}};
}

streams::DropObserver noting_keyless(RecordErrorCounter errors) {
  return [errors = std::move(errors)](streams::DropCause cause, const kafka::Received* record) {
    if (cause == streams::DropCause::null_key)
      errors.add_keyless(record == nullptr ? "" : input_place(record->topic, record->partition, record->offset));
  };
}

bool has_nothing_to_do(const streams::Status& status) {
  if (status.state != streams::State::running) return status.state == streams::State::paused;
  const auto is_done = [](const streams::InputStatus& input) { return input.committed >= input.end; };
  return std::ranges::all_of(status.tasks, [&](const auto& task) { return std::ranges::all_of(task.inputs, is_done); });
}

// A query reads schemas with its owner's rights, once it has grants.
bool has_other_rights(const PersistentQuery& one, const PersistentQuery& other) {
  return one.creator != other.creator || (one.grants["grants"].size() > 0) != (other.grants["grants"].size() > 0);
}

}  // namespace

std::string application_id(const ServerSettings& settings, const PersistentQuery& query) {
  const std::string suffix = fmt::format("_{}", query.sequence);
  return settings.prefix() + "query_" + query.id + (query.id.ends_with(suffix) ? "" : suffix);
}

kafka::Config application_config(const ServerSettings& settings, const PersistentQuery& query) {
  kafka::Config config = settings.streams;
  if (has_own_cache(query)) config.erase("statestore.cache.max.bytes");
  for (const auto& [name, value] : query.properties)
    if (!name.starts_with("ksql.")) config[name] = value;
  config.erase(std::string(state_ttl_property));  // it is part of the plan
  config["application.id"] = application_id(settings, query);
  config["auto.offset.reset"] = "earliest";  // `latest` became start positions when the query was created
  if (skips_versions(*query.plan) && config.emplace("highwater.cache.skips.versions", "true").first->second == "true" &&
      !waits_for_writers(*query.plan))
    config["highwater.time.order.timeout.ms"] = "0";
  add_rows_settings(*query.plan, config);
  // A deleted sink would come back without its settings.
  config.emplace("producer.allow.auto.create.topics", "false");
  // Heartbeats are most of what an idle query costs.
  const auto is_set = [&](const std::string& key) {
    return config.contains(key) || config.contains("consumer." + key);
  };
  if (!is_set("heartbeat.interval.ms") && !is_set("session.timeout.ms"))
    config["consumer.heartbeat.interval.ms"] = "3000";
  return config;
}

QuerySupervisor::QuerySupervisor(const ServerSettings& settings, PersistentQuery query, std::string hold_reason,
                                 streams::ApplicationOptions options, streams::CutLog& cuts, streams::CutRole cut_role,
                                 ProcessingLog processing_log, Logger log)
    : settings_(settings),
      options_(std::move(options)),
      on_topic_change_(options_.on_change),
      faults_(std::make_shared<FaultLedger>(fault_options(settings, query))),
      processing_log_(record_errors_.counting(std::move(processing_log))),
      log_(std::move(log)),
      query_(std::move(query)),
      hold_reason_(std::move(hold_reason)),
      cuts_(cuts),
      cut_role_(cut_role),
      supervisor_(retry_options(settings, query_)),
      task_(settings.runtime.create_task([this] { return step(); })) {
  options_.runtime = settings.runtime;
  options_.on_change = task_.waker();
  options_.on_warning = [this](const std::string& text) { warn(text); };
  task_.wake();
}

void QuerySupervisor::update(const PersistentQuery& query) {
  const std::lock_guard lock(mutex_);
  const bool has_changed = query.plan != query_.plan || has_other_rights(query, query_);
  if (has_changed || (query.resumes != query_.resumes && !running_)) supervisor_.restart();
  if (has_changed) has_moved_keys_ = false;
  query_ = query;
  apply_indexes();
  apply_pause();
  task_.wake();
}

void QuerySupervisor::hold(const std::string& reason) {
  const std::lock_guard lock(mutex_);
  hold_reason_ = reason;
  // The loss of the right may have made the query fail first.
  if (reason.empty() && !running_) supervisor_.restart();
  apply_pause();
  task_.wake();
}

void QuerySupervisor::set_writers(const streams::Writers& writers) {
  const std::lock_guard lock(mutex_);
  options_.writers = writers;
  if (running_) running_->application.set_writers(writers);
}

void QuerySupervisor::set_cut_role(streams::CutRole role) {
  const std::lock_guard lock(mutex_);
  cut_role_ = role;
  supervisor_.restart();
  task_.wake();
}

void QuerySupervisor::apply_indexes() {
  if (running_ && running_->table && running_->plan == query_.plan)
    set_indexes(*running_->table, query_.target, query_.indexes);
}

void QuerySupervisor::apply_pause() {
  if (!running_) return;
  // An outdated version may have another sink, so it must not resume before it is closed.
  if (is_paused()) return running_->application.pause();
  if (!is_outdated(running_->plan)) running_->application.resume();
}

void QuerySupervisor::terminate(Ending ending) {
  const std::lock_guard lock(mutex_);
  ending_ = ending;
  is_terminated_ = true;
  supervisor_.set_target(supervisor::Target::stopped);
  task_.wake();
}

void QuerySupervisor::stop() {
  const std::lock_guard lock(mutex_);
  is_stopping_ = true;
  supervisor_.set_target(supervisor::Target::stopped);
  task_.wake();
}

void QuerySupervisor::close() {
  stop();
  task_.stop();
  step();
}

bool QuerySupervisor::wait_until_current(Instant deadline) {
  Lock lock(mutex_);
  return changed_.wait_for(lock, io::time_until(deadline),
                           [this] { return !active_plan_ || !is_outdated(active_plan_); });
}

bool QuerySupervisor::is_finished() const {
  const std::lock_guard lock(mutex_);
  return is_finished_;
}

bool QuerySupervisor::lacks_topic() const {
  const std::lock_guard lock(mutex_);
  return lacks_topic_;
}

bool QuerySupervisor::has_moved_keys() const {
  const std::lock_guard lock(mutex_);
  return has_moved_keys_;
}

void QuerySupervisor::note_error(const std::optional<kafka::Error>& error) {
  if (std::exchange(has_error_, error.has_value()) != error.has_value() && on_topic_change_) on_topic_change_();
  const bool lacks = error && streams::is_missing_topic(*error);
  if (std::exchange(lacks_topic_, lacks) != lacks && on_topic_change_) on_topic_change_();
  const bool has_moved = error && streams::has_moved_keys(*error);
  if (std::exchange(has_moved_keys_, has_moved) != has_moved && on_topic_change_) on_topic_change_();
}

RunningQueryPtr QuerySupervisor::running() const {
  const std::lock_guard lock(mutex_);
  return running_;
}

QueryReport QuerySupervisor::report() const {
  const std::lock_guard lock(mutex_);
  QueryReport report{{},        supervisor_.status(), hold_reason_, errors_,
                     warnings_, warning_count_,       counts_,      record_errors_.get()};
  if (running_) {
    report.status = running_->application.status();
    report.counts += counts_of(*running_, report.status);
    if (const auto time = report.status.last_progress_time) report.life.last_progress_time = WallTime{*time};
  } else if (!active_plan_ &&
             (report.life.state == supervisor::State::retrying || report.life.state == supervisor::State::failed)) {
    report.status.state = streams::State::failed;
    report.status.error = kafka::Error{.text = report.life.last_error};
  }
  return report;
}

QueryHealth QuerySupervisor::health() const {
  const std::lock_guard lock(mutex_);
  const supervisor::State state = supervisor_.status().state;
  return {!hold_reason_.empty(),
          state == supervisor::State::retrying || state == supervisor::State::failed || !obstacle_.empty(), faults_};
}

void QuerySupervisor::warn(const std::string& text) {
  const std::lock_guard lock(mutex_);
  log_.warn("Query {}: {}", query_.id, text);
  add_message(warnings_, text);
  ++warning_count_;
}

Milliseconds QuerySupervisor::step() {
  using supervisor::Action;
  for (Lock lock(mutex_);;) {
    const Instant now = read_clocks().instant;
    switch (supervisor_.next(now)) {
      case Action::start:
        start(lock);
        break;
      case Action::run:
        if (observe())
          return supervisor_.is_recovering() && obstacle_.empty() ? recovery_check : kafka::Task::until_woken;
        break;
      case Action::stop:
        release(lock);
        break;
      case Action::hold:
      case Action::wait:
        return is_terminated_ && !is_finished_ ? delete_state(lock) : streams::delay_until(supervisor_.deadline(now));
    }
  }
}

kafka::Result<RunningQueryPtr> QuerySupervisor::open(const PersistentQuery& query, streams::ApplicationOptions options,
                                                     streams::CutRole cut_role) {
  ExecutionContext context{settings_.registry_for(query), processing_log_};
  context.may_follow_cuts = true;
  context.faults = faults_;
  context.topic_prefix = settings_.prefix();
  HW_TRY(prepare_rows_topics(settings_, query));
  if (query.stage == QueryStage::building && writes_result(query)) {
    HW_TRY(create_staging_topic(settings_, query));
    context.sink_topic = staging_topic(settings_, query);
  }
  SqlResult<Topology> topology = persistent_topology(*query.plan, *query.target, context);
  if (!topology) return std::unexpected(kafka::Error{.text = topology.error().text});
  options.on_error = topology->on_error;
  options.starts_paused = query.paused;
  options.commits_early = true;
  topology->graph.ignore_outliers();
  streams::observe_drops(topology->graph, noting_keyless(record_errors_));
  options.warns_of_expiry = has_timestamp_column(query);
  if (has_own_cache(query)) options.memory = nullptr;
  const kafka::Config config = application_config(settings_, query);
  const auto skips = config.find("highwater.cache.skips.versions");
  const bool holds_results =
      query.plan->rules.is_view && topology->table && skips != config.end() && skips->second == "true";
  const bool only_marks = cut_role == streams::CutRole::marks;
  if (cut_role != streams::CutRole::none)
    streams::follow_cuts(topology->graph, {&cuts_, static_cast<std::int64_t>(query.plan->revision),
                                           holds_results && !only_marks, only_marks});
  if (topology->table) set_indexes(*topology->table, query.target, query.indexes);
  HW_ASSIGN(streams::Application application, streams::Application::start(topology->graph, config, std::move(options)));
  // Otherwise the stored result is better: it has the values that functions such as UUID() gave the result's topic.
  if (query.is_replaced && topology->derived_table) topology->table = std::move(topology->derived_table);
  return std::make_shared<RunningQuery>(RunningQuery{query.plan, std::move(topology->table), std::move(application)});
}

void QuerySupervisor::start(Lock& lock) {
  PersistentQuery query = query_;
  query.paused = is_paused();
  active_plan_ = query.plan;
  streams::ApplicationOptions options = options_;
  const streams::CutRole cut_role = cut_role_;
  lock.unlock();
  kafka::Result<RunningQueryPtr> opened = open(query, std::move(options), cut_role);
  lock.lock();
  if (opened) {
    log_.info("Started query {}", query.id);
    running_ = std::move(*opened);
    running_->application.set_writers(options_.writers);
    apply_indexes();
    supervisor_.on_started();
    if (is_outdated(query.plan) || has_other_rights(query, query_) || cut_role != cut_role_) supervisor_.restart();
    return apply_pause();
  }
  active_plan_.reset();
  changed_.notify_all();
  if (!is_outdated(query.plan) && query.resumes == query_.resumes) on_error(opened.error());
}

// Returns false if the application has failed.
bool QuerySupervisor::observe() {
  const streams::Status status = running_->application.status();
  const std::string obstacle = status.error.value_or(kafka::Error()).text;
  if (status.last_progress_time || (obstacle.empty() && has_nothing_to_do(status))) supervisor_.on_success();
  if (status.state == streams::State::failed) {
    on_error(status.error.value_or(kafka::Error()));
    return false;
  }
  note_error(status.error);
  if (std::exchange(obstacle_, obstacle) != obstacle && !obstacle.empty()) {
    log_.warn("Query {} cannot progress: {}", query_.id, obstacle);
    add_message(errors_, obstacle);
  }
  supervisor_.set_obstacle(read_clocks(), obstacle);
  return true;
}

// A missing right, a record that fails and a wrong schema are retried too: a person repairs them elsewhere, and expects
// the query to recover. Only lost state and moved keys need a decision about the query itself.
void QuerySupervisor::on_error(const kafka::Error& error) {
  const bool restarts = !streams::needs_repair(error);
  note_error(error);
  // An attempt that waits for the cluster or for a topic repeats no record, so its delay need not grow.
  if (error.is_transient() || streams::is_missing_topic(error)) supervisor_.on_success();
  const supervisor::Now now = read_clocks();
  std::string text = error.text;
  if (streams::has_moved_keys(error)) {
    text +=
        ". The query has stopped. If a warning says that the query cannot continue with the new partitions, drop it, "
        "and create it again with auto.offset.reset set to earliest";
  } else if (!restarts) {
    text += ". The query has stopped: fix the cause and RESUME it, or create it again";
  }
  supervisor_.on_error(now, {text, restarts});
  add_message(errors_, text);
  if (!restarts) return log_.error("Query {} failed: {}", query_.id, text);
  log_.error("Query {} failed and restarts in {} ms: {}", query_.id,
             streams::delay_until(supervisor_.deadline(now.instant)).count(), text);
}

void QuerySupervisor::release(Lock& lock) {
  const RunningQueryPtr running = std::exchange(running_, nullptr);
  lock.unlock();
  const bool had_failed = running->application.status().state == streams::State::failed;
  const kafka::Result<void> closed = running->application.close();
  const streams::Status last = running->application.status();
  const std::optional<std::int64_t> progress = last.last_progress_time;
  lock.lock();
  counts_ += counts_of(*running, last);
  if (!closed && !had_failed) log_.warn("Query {} did not commit as it closed: {}", query_.id, closed.error().text);
  if (progress) supervisor_.on_progress({read_clocks().instant, WallTime{*progress}});
  supervisor_.on_stopped();
  obstacle_.clear();
  active_plan_.reset();
  changed_.notify_all();
}

// The brokers refuse this until the last server has left the group.
Milliseconds QuerySupervisor::delete_state(Lock& lock) {
  const PersistentQuery query = query_;
  const bool is_dropped = ending_ == Ending::dropped;
  const bool is_first = !deletion_deadline_;
  const Instant deadline = deletion_deadline_.value_or(io::deadline_after(deletion_limit));
  deletion_deadline_ = deadline;
  lock.unlock();
  const kafka::Config config = application_config(settings_, query);
  if (const auto removed = is_first ? streams::Application::delete_local_state(config) : kafka::Result<void>();
      !removed)
    log_.warn("Cannot delete the local state of query {}: {}", query.id, removed.error().text);
  const SqlResult<Topology> topology =
      persistent_topology(*query.plan, *query.target, {.registry = settings_.registry, .may_follow_cuts = true});
  kafka::Result<void> deleted =
      topology ? streams::Application::delete_cluster_state(topology->graph, config, settings_.runtime)
               : std::unexpected(kafka::Error{.text = topology.error().text});
  if (deleted) deleted = delete_staging_topic(settings_, query);
  if (deleted && is_dropped) deleted = delete_rows_topic(settings_, query);
  lock.lock();
  if (!deleted && !is_stopping_ && !io::has_passed(deadline)) return deletion_retry;
  if (deleted) {
    log_.info("Terminated query {} with the group {}", query.id, config.at("application.id"));
  } else {
    log_.warn("Cannot delete the group and topics {}*: {}", config.at("application.id"), deleted.error().text);
  }
  is_finished_ = true;
  return kafka::Task::until_woken;
}

}  // namespace highwater::sql
