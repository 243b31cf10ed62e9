#include "sql/runtime/replacements.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/io/linux/wait.h"
#include "common/protocol/api/error_code.h"
#include "sql/engine/rebuild.h"
#include "sql/runtime/earlier_tables.h"
#include "sql/runtime/source_routes.h"
#include "sql/runtime/staged_rows.h"

namespace highwater::sql {
namespace {

constexpr kafka::Milliseconds replacement_check{100};
constexpr kafka::Milliseconds replacement_retry{1000};
constexpr kafka::Milliseconds longest_replacement_retry{60'000};
// Clients give up on a statement after 30 s or more.
constexpr kafka::Milliseconds statement_wait{10'000};

// Fails if a command has changed the query since it was seen.
SqlResult<void> check_unchanged(const PersistentQuery& seen, const Engine& engine) {
  const auto found = engine.queries().find(seen.id);
  if (found != engine.queries().end() && found->second.plan == seen.plan && found->second.stage == seen.stage &&
      found->second.successor == seen.successor)
    return {};
  return unavailable("The query was changed by another statement in the meantime.");
}

}  // namespace

Replacements::Replacements(const ServerSettings& settings, CommandLog& commands, PersistentQueries& queries,
                           const ServerGroup& servers, ClientsPtr clients, Logger log)
    : settings_(settings),
      commands_(commands),
      queries_(queries),
      servers_(servers),
      clients_(std::move(clients)),
      log_(std::move(log)),
      task_(settings.runtime.create_task([this] { return step(); })) {
  queries.on_reconciled(task_.waker());
}

void Replacements::stop() {
  stop_.request_stop();
  task_.stop();
}

std::string Replacements::progress(const std::string& query_id) const {
  const MutexLock lock(mutex_);
  return property_or(progress_, query_id, "It is starting.");
}

std::string Replacements::refusal(const std::string& query_id) const {
  const MutexLock lock(mutex_);
  return property_or(refusals_, query_id, "");
}

bool Replacements::await(const std::string& query_id) const {
  for (const Instant deadline = io::deadline_after(statement_wait);;) {
    const LogStatePtr state = commands_.state();
    const auto found = state->engine.queries().find(query_id);
    if (found == state->engine.queries().end() || !found->second.is_being_replaced()) return true;
    if (found->second.paused || io::has_passed(deadline) || stop_.stop_requested()) return false;
    const kafka::BlockingScope blocking;
    io::wait_until(io::deadline_after(kafka::Milliseconds(20)));
  }
}

// It only saves work: the command log and the transaction are fenced.
bool Replacements::is_leader() const {
  const std::set<std::string> peers = servers_.peers();
  return peers.empty() || settings_.url < *peers.begin();
}

kafka::Milliseconds Replacements::step() {
  if (!commands_.healthy()) return kafka::Task::until_woken;
  const kafka::BlockingScope blocking;
  const LogStatePtr state = commands_.state();
  std::erase_if(watches_, [&](const auto& entry) { return !state->engine.queries().contains(entry.first); });
  kafka::Milliseconds delay = refine_earlier_tables(state->engine) ? kafka::Task::until_woken : replacement_retry;
  Properties texts;
  for (const auto& [id, query] : state->engine.queries()) {
    if (stop_.stop_requested()) break;
    if (!follow_sources(query, *state)) delay = std::min(delay, replacement_retry);
    if (query.predecessor && query.stage == QueryStage::live && watches_[id].cleaned != query.sequence &&
        delete_staging_topic(settings_, query))
      watches_[id].cleaned = query.sequence;
    if (!query.is_being_replaced()) continue;
    delay = replacement_check;
    Watch& watch = watches_[id];
    texts[id] = progress(id);
    if (!io::has_passed(watch.retry_at)) continue;
    const SqlResult<std::string> waits = query.stage == QueryStage::publishing ? publish(query) : build(query, *state);
    if (!waits && waits.error().text != texts[id]) log_.warn("Cannot replace query {} yet: {}", id, waits.error().text);
    texts[id] = waits ? *waits : waits.error().text;
    watch.delay =
        waits ? kafka::Milliseconds(0) : std::clamp(2 * watch.delay, replacement_retry, longest_replacement_retry);
    watch.retry_at = io::deadline_after(watch.delay);
  }
  const MutexLock lock(mutex_);
  progress_ = std::move(texts);
  refusals_.clear();
  for (const auto& [id, watch] : watches_)
    if (!watch.refusal.empty()) refusals_[id] = watch.refusal;
  return delay;
}

bool Replacements::refine_earlier_tables(const Engine& engine) {
  for (const auto& [name, source] : engine.catalog().sources) {
    if (!is_earlier_table(*source) || refined_.contains(name) || stop_.stop_requested()) continue;
    const SqlResult<void> refined = refine_earlier_table(engine.latest_source(name), settings_, commands_, *clients_);
    if (!refined && refined.error().kind == ErrorKind::unavailable) return false;
    if (!refined) log_.warn("Cannot read the types of {} from its events: {}", name, refined.error().text);
    refined_.insert(name);
  }
  return true;
}

bool Replacements::follow_sources(const PersistentQuery& query, const LogState& state) {
  const bool has_moved_keys = queries_.has_moved_keys(query.latest());
  SqlResult<void> renewed = has_moved_keys ? follow_partitions(query) : follow_columns(query, state.engine);
  if (renewed) watches_[query.id].refusal.clear();
  if (renewed || renewed.error().kind == ErrorKind::unavailable) return renewed.has_value();
  std::string& text = renewed.error().text;
  if (has_moved_keys)
    text = "The query cannot continue with the new partitions that were added to a source topic. " + text;
  if (std::exchange(watches_[query.id].refusal, text) != text) queries_.warn(query, text);
  return true;
}

// A rebuild comes first, because it spreads the state over all partitions and assumes nothing about the producers.
SqlResult<void> Replacements::follow_partitions(const PersistentQuery& query) {
  HW_TRY(check_brokers_agree(query.latest(), *clients_));
  // One task has all rows of a captured table anyway.
  const bool is_routed = !query.plan->published_as.empty();
  SqlResult<void> rebuilt =
      is_routed ? invalid("The topic has no new partitions.") : renew(query, RenewalCause::added_partitions);
  if (rebuilt || rebuilt.error().kind == ErrorKind::unavailable) return rebuilt;
  HW_ASSIGN(const Properties routes, choose_routes(query.latest(), settings_, *clients_));
  // The failure may be that of the plan before the last routes.
  if (routes.empty()) return query.latest().plan->routes.empty() ? rebuilt : SqlResult<void>();
  HW_TRY(commands_.submit([&](const Engine& engine) -> SqlResult<Submission> {
    HW_TRY(check_unchanged(query, engine));
    return Submission{fmt::format("query/{}/route", query.id), Command{.query_id = query.id, .routes = routes}};
  }));
  log_.info("Query {} keeps its state, and repartitions its source from now on", query.id);
  return {};
}

SqlResult<void> Replacements::follow_columns(const PersistentQuery& query, const Engine& engine) {
  using enum TableChange::Kind;
  if (engine.awaits_table(query)) return {};
  const TableChange change = engine.find_change(query.latest());
  if (change.kind == lost) return {};
  const std::string& name = query.target->name;
  if (change.kind == converted || engine.described_source(name) != engine.latest_source(name)) {
    SqlResult<void> renewed = renew(query, RenewalCause::changed_table);
    if (!renewed)
      renewed.error().text =
          fmt::format("Query {} cannot follow the new definition of {}. {}", query.id,
                      quote_identifier(change.kind == none ? name : change.table), renewed.error().text);
    return renewed;
  }
  const std::string lacking = find_inexact_input(query.latest(), engine);
  SqlResult<void> refined = lacking.empty() ? SqlResult<void>() : renew(query, RenewalCause::inexact_state);
  if (!lacking.empty() && refined) return refined;
  if (!refined)
    refined.error().text = fmt::format("Query {} goes on without {}. {}", query.id, lacking, refined.error().text);
  const std::string column = find_widened_input(query.latest(), engine);
  SqlResult<void> renewed = column.empty() ? SqlResult<void>() : renew(query, RenewalCause::wider_column);
  if (!renewed)
    renewed.error().text =
        fmt::format("Query {} still reads {} with its earlier type, and skips records that do not fit. {}", query.id,
                    column, renewed.error().text);
  return renewed ? refined : renewed;
}

SqlResult<void> Replacements::renew(const PersistentQuery& query, RenewalCause cause) {
  ClusterEnvironment environment(*clients_, settings_.registry_for(query.latest()));
  const auto prepare = [&](const Engine& engine, Effects effects) -> SqlResult<Submission> {
    HW_TRY(check_unchanged(query, engine));
    HW_ASSIGN(Command command, engine.prepare_renewal(query.id, cause, environment, effects));
    Submission submission{fmt::format("query/{}/renew", query.id), std::move(command)};
    if (const SourcePtr& target = submission.command.source;
        effects == Effects::perform && target && target->topic != query.latest().target->topic) {
      log_.warn("{} moves to topic '{}', because its new types do not fit the records in topic '{}'", target->name,
                target->topic, query.target->topic);
      if (const auto facts = clients_->admin().describe_topic(target->topic)) submission.result_topic_id = facts->id;
    }
    return submission;
  };
  HW_TRY(prepare(commands_.state()->engine, Effects::skip));  // a refusal must not fence another server's writer
  HW_TRY(commands_.submit([&](const Engine& engine) { return prepare(engine, Effects::perform); }));
  log_.info("Query {} now uses the new {} of its source", query.id,
            cause == RenewalCause::added_partitions ? "partitions" : "columns");
  return {};
}

SqlResult<std::string> Replacements::build(const PersistentQuery& query, const LogState& state) {
  const PersistentQuery& successor = *query.successor;
  Watch& watch = watches_[query.id];
  if (std::exchange(watch.successor, successor.sequence) != successor.sequence) watch.catch_up = {};
  const QueryReport report = queries_.report(successor);
  if (query.paused || (query.creator == successor.creator && !queries_.report(query).hold_reason.empty()))
    return "The query is paused.";
  if (report.status.error) return "It cannot progress: " + report.status.error->text;
  if (!queries_.running(successor)) return "It is starting.";
  for (const auto& [alias, source] : successor.plan->analysis.sources) {
    const bool is_result = source->derived || successor.plan->shared_rows.contains(source->name);
    const PersistentQuery* writer = is_result ? state.engine.query_of(source->name) : nullptr;
    if (writer == nullptr || !writer->is_being_replaced()) continue;
    watch.catch_up = {};
    return fmt::format("It is waiting for the replacement of {}.", quote_identifier(source->name));
  }
  streams::Writers writers = TopicWriters(settings_, state, queries_.stopped()).upstream_of(*successor.plan);
  HW_ASSIGN(std::string remaining, watch.catch_up.check(successor, std::move(writers), settings_, *clients_));
  if (!remaining.empty()) return remaining;
  if (is_leader()) HW_TRY(advance(query, QueryStage::publishing));
  return "It has caught up.";
}

// The group fences the commits of a member that it has removed. A task states its outputs as soon as it starts, so
// after these checks, only transactions that are open already can add to either topic.
SqlResult<bool> Replacements::has_switched_everywhere(const PersistentQuery& query) {
  kafka::Admin& admin = clients_->admin();
  const auto earlier =
      admin.describe_group(application_id(settings_, {.id = query.id, .sequence = query.predecessor.value_or(0)}));
  if (!earlier && earlier.error().code != api::wire_code(api::ErrorCode::group_id_not_found))
    return cluster_error("Cannot describe the group of the earlier query", earlier.error());
  if (earlier && !earlier->members.empty()) return false;
  const auto offsets =
      admin.group_offsets_with_metadata(application_id(settings_, query), kafka::Admin::Pending::ignore);
  if (!offsets) return cluster_error("Cannot read the query's offsets", offsets.error());
  const std::string staging = staging_topic(settings_, query);
  return std::ranges::all_of(*offsets, [&](const auto& entry) {
    const auto stated = streams::Statement::decode(entry.second.metadata);
    return stated && !stated->route.feeds(staging);
  });
}

SqlResult<std::string> Replacements::publish(const PersistentQuery& query) {
  if (!queries_.report(query).hold_reason.empty()) return "The query is paused.";
  HW_ASSIGN(const bool has_switched, has_switched_everywhere(query));
  if (!has_switched) return "It is waiting for all servers to switch to the new query. ";
  const std::string writing = "Its rows are being written to the topic.";
  if (!is_leader()) return writing;
  {
    const MutexLock lock(mutex_);
    progress_[query.id] = writing;
  }
  HW_ASSIGN(const std::size_t changed, publish_staged_rows(query, settings_, commands_, *clients_, stop_.get_token()));
  HW_TRY(advance(query, QueryStage::live));
  log_.info("Replaced query {}; {} rows changed", query.id, changed);
  return writing;
}

SqlResult<void> Replacements::advance(const PersistentQuery& query, QueryStage stage) {
  HW_TRY(commands_.submit([&](const Engine& engine) -> SqlResult<Submission> {
    HW_TRY(check_unchanged(query, engine));
    return Submission{fmt::format("query/{}/replace", query.id), Command::advancing(query.id, stage)};
  }));
  return {};
}

}  // namespace highwater::sql
