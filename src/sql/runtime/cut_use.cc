#include "sql/runtime/cut_use.h"

#include <algorithm>

#include "sql/plan/step_order.h"
#include "sql/runtime/capture_watch.h"
#include "sql/runtime/query_supervisor.h"
#include "streams/operators/topics.h"
#include "streams/runtime/settings.h"

namespace highwater::sql {
namespace {

CutUse cut_use_of(const ServerSettings& settings, const PersistentQuery& query) {
  if (!query.plan->rules.is_view && query.kind != PersistentQuery::Kind::source_table) return CutUse::never;
  const auto read = streams::Settings::read(application_config(settings, query));
  if (!read || !read->is_exactly_once) return CutUse::never;
  const SqlResult<Topology> topology = persistent_topology(*query.plan, *query.target, {settings.registry});
  if (!topology) return CutUse::never;
  if (!streams::can_follow_cuts(topology->graph)) return CutUse::marks;
  const Plan& plan = *query.plan;
  if (read->order_timeout_ms == 0) return CutUse::follows;
  const bool keeps_order = needs_order(plan) || plan.analysis.kind == SourceKind::table;
  return plan.rules.is_view && keeps_order ? CutUse::follows_captures : CutUse::follows_without_writers;
}

}  // namespace

CutUse CutRoles::use_of(const PersistentQuery& query) {
  const auto [entry, is_new] = uses_.try_emplace(query.plan);
  if (is_new) entry->second = known_.contains(query.plan) ? known_.at(query.plan) : cut_use_of(settings_, query);
  return entry->second;
}

// Directly, or through views that follow cuts.
bool CutRoles::reads_only_captures(const PersistentQuery& query, const streams::Writers& writers) {
  std::set<std::string_view> followed;
  for (std::vector<const PersistentQuery*> pending{&query}; !pending.empty();) {
    const PersistentQuery& reader = *pending.back();
    pending.pop_back();
    for (const auto& [alias, source] : reader.plan->analysis.sources) {
      if (!followed.insert(source->topic).second) continue;
      const auto written = writers.find(source->topic);
      if (written == writers.end() && is_captured(*source)) continue;
      const PersistentQuery* writer = source->derived ? engine_.query_of(source->name) : nullptr;
      if (writer == nullptr || source->kind != SourceKind::table ||
          (written != writers.end() && written->second.size() > 1))
        return false;
      if (const CutUse use = use_of(*writer); use != CutUse::follows && use != CutUse::follows_captures) return false;
      pending.push_back(writer);
    }
  }
  return true;
}

streams::CutRole CutRoles::of(const PersistentQuery& query, const streams::Writers& writers) {
  const CutUse use = use_of(query);
  const auto is_written = [](const auto& entry) { return !entry.second.empty(); };
  if (use == CutUse::follows || (use == CutUse::follows_captures && reads_only_captures(query, writers)) ||
      (use == CutUse::follows_without_writers && std::ranges::none_of(writers, is_written)))
    return streams::CutRole::follows;
  // A source table writes no topic whose commits could be marked.
  const bool marks = use != CutUse::never && query.kind != PersistentQuery::Kind::source_table;
  return marks ? streams::CutRole::marks : streams::CutRole::none;
}

streams::ResultId result_id(const ServerSettings& settings, const PersistentQuery& query) {
  return {application_id(settings, query), static_cast<std::int64_t>(query.plan->revision)};
}

}  // namespace highwater::sql
