#include "sql/runtime/cut_use.h"

#include <algorithm>

#include "sql/plan/step_order.h"
#include "sql/runtime/capture_watch.h"
#include "sql/runtime/query_supervisor.h"
#include "streams/operators/topics.h"
#include "streams/runtime/settings.h"

namespace highwater::sql {

CutUse cut_use_of(const ServerSettings& settings, const PersistentQuery& query) {
  if (!query.plan->rules.is_view && query.kind != PersistentQuery::Kind::source_table) return CutUse::never;
  const auto read = streams::Settings::read(application_config(settings, query));
  if (!read || !read->is_exactly_once) return CutUse::never;
  const SqlResult<Topology> topology = persistent_topology(*query.plan, *query.target, {settings.registry});
  if (!topology) return CutUse::never;
  if (!streams::can_follow_cuts(topology->graph)) return CutUse::marks;
  const Plan& plan = *query.plan;
  const auto reads_capture = [](const AliasedSource& it) { return is_captured(*it.source); };
  if (read->order_timeout_ms == 0) return CutUse::follows;
  // The partitions of plain topics are not cut at one moment, so a later cut may have a record with an earlier time.
  const bool keeps_order = needs_order(plan) || plan.analysis.kind == SourceKind::table;
  if (plan.rules.is_view && keeps_order && !std::ranges::all_of(plan.analysis.sources, reads_capture))
    return CutUse::marks;
  return CutUse::follows_without_writers;
}

streams::CutRole cut_role(const PersistentQuery& query, CutUse use, const streams::Writers& writers) {
  const auto is_written = [](const auto& entry) { return !entry.second.empty(); };
  if (use == CutUse::follows || (use == CutUse::follows_without_writers && std::ranges::none_of(writers, is_written)))
    return streams::CutRole::follows;
  // A source table writes no topic whose commits could be marked.
  const bool marks = use != CutUse::never && query.kind != PersistentQuery::Kind::source_table;
  return marks ? streams::CutRole::marks : streams::CutRole::none;
}

streams::ResultId result_id(const ServerSettings& settings, const PersistentQuery& query) {
  return {application_id(settings, query), static_cast<std::int64_t>(query.plan->revision)};
}

}  // namespace highwater::sql
