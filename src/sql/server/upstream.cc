#include "sql/server/upstream.h"

#include <algorithm>

#include "common/io/linux/clock.h"
#include "sql/engine/shared_tables.h"

namespace highwater::sql {
namespace {

// A connector asks a quiet database, and reports, only every few seconds.
constexpr std::int64_t capture_report_delay_ms = 5'000;

void add_query_lags(const Backend& backend, const PersistentQuery& query, std::size_t index, std::vector<Lag>& lags) {
  using enum Lag::Cause;
  const QueryHealth health = backend.queries.health(query);
  const std::optional<Duration> unseen = backend.answers.time_behind(query);
  Lag::Cause cause = health.is_held || health.has_failed ? failed_query : backlog;
  if (query.paused) cause = paused_query;
  lags.push_back({cause, unseen ? std::optional(unseen->ms()) : std::nullopt, index});
  const Stalls::Delays delays = backend.stalls.delays_of(query);
  lags.push_back({rebalance, delays.own.rebalance.ms(), index});
  const streams::ResultId result = result_id(backend.settings, query);
  const streams::CutRole role = backend.cuts.role_of(result.application);
  if (role != streams::CutRole::follows) {
    lags.push_back({backlog, delays.own.backlog.ms(), index});
    // Only this server's tasks are known.
    if (!health.faults || !health.faults->all() || backend.answers.was_shared(query))
      lags.push_back({backlog, std::nullopt, index});
  }
  if (role == streams::CutRole::none) return;
  const auto cut = backend.cuts.read([&](const streams::CutMachine& it) { return it.newest_shared({&result, 1}); });
  lags.push_back({backlog, cut ? std::optional(cut_age_ms(*cut)) : std::nullopt, index});
  // The changes that a stopped query has missed before this server started may be as old as its cut.
  if (cut && cut->outdated_at != streams::max_time && !unseen && cause != backlog)
    lags.push_back({cause, io::read_wall().ms - cut->since.time, index});
  lags.push_back({no_cuts, delays.cuts.ms(), index});
}

void add_input_lag(const Backend& backend, const Source& input, std::size_t index, std::vector<Lag>& lags) {
  using enum Lag::Cause;
  if (input.derived) return lags.push_back({stopped_input, std::nullopt, index});
  const std::optional<CaptureTrouble> trouble = connector_trouble(backend, input);
  const std::optional<CaptureAge> age = is_captured(input) ? backend.captures.as_of(input.topic) : std::nullopt;
  if (!trouble && !age) return;
  const std::int64_t since = std::min(trouble ? trouble->since_ms : INT64_MAX, age ? age->as_of_ms : INT64_MAX);
  const std::int64_t ms = io::read_wall().ms - since;
  if (trouble || ms > capture_report_delay_ms) lags.push_back({trouble ? stopped_input : capture, ms, index});
}

}  // namespace

// Follows topics, because INSERT INTO and a second declaration also connect queries.
Upstream upstream_of(const Engine& engine, const std::set<std::string>& query_ids, std::span<const SourcePtr> topics) {
  const auto& all = engine.queries();
  Upstream found;
  std::vector<const Source*> pending;
  for (const SourcePtr& source : topics) pending.push_back(source.get());
  const auto visit = [&](const PersistentQuery& query) {
    if (std::ranges::count(found.queries, &query) > 0) return;
    found.queries.push_back(&query);
    for (const AliasedSource& read : query.plan->analysis.sources) {
      pending.push_back(read.source.get());
      const PersistentQuery* publisher = publisher_of(*query.plan, *read.source, engine);
      if (publisher != nullptr && std::ranges::count(found.queries, publisher) == 0) found.queries.push_back(publisher);
    }
  };
  for (const std::string& id : query_ids)
    if (const auto store = all.find(id); store != all.end()) visit(store->second);
  for (std::set<std::string_view> followed; !pending.empty();) {
    const Source& source = *pending.back();
    pending.pop_back();
    if (!followed.insert(source.topic).second) continue;
    bool has_writer = false;
    for (const auto& [id, writer] : all) {
      if (writer.kind == PersistentQuery::Kind::source_table || writer.target->topic != source.topic) continue;
      has_writer = true;
      visit(writer);
    }
    if (!has_writer) found.inputs.push_back(&source);
  }
  return found;
}

std::optional<CaptureTrouble> connector_trouble(const Backend& backend, const Source& input) {
  std::optional<CaptureTrouble> trouble = backend.captures.trouble_of(input.topic);
  // A connector also writes topics that belong to no table.
  if (trouble && trouble->cause == CaptureTrouble::Cause::uncaptured && !is_captured(input) && !trouble->was_table)
    return std::nullopt;
  return trouble;
}

std::vector<Lag> lags_of(const Backend& backend, const Upstream& upstream) {
  std::vector<Lag> lags;
  for (std::size_t i = 0; i < upstream.queries.size(); ++i) add_query_lags(backend, *upstream.queries[i], i, lags);
  for (std::size_t i = 0; i < upstream.inputs.size(); ++i) add_input_lag(backend, *upstream.inputs[i], i, lags);
  return lags;
}

std::int64_t cut_age_ms(const streams::SharedCut& cut) {
  return std::max<std::int64_t>(io::read_wall().ms - cut.outdated_at, 0);
}

void write_age_metrics(const Backend& backend, metrics::TextWriter& out) {
  if (!backend.commands.replayed()) return;
  const LogStatePtr state = backend.commands.state();
  for (const auto& [id, query] : state->engine.queries()) {
    const std::optional<std::int64_t> age = age_of(lags_of(backend, upstream_of(state->engine, {id}, {}))).ms;
    out.gauge("highwater_sql_query_age_seconds",
              "For how long a query's result may have lacked a change of its input or database; -1 if that is unknown.")
        .add({{"query", id}, {"owner", query.creator}}, age ? static_cast<double>(*age) / 1000 : -1.0);
  }
}

}  // namespace highwater::sql
