#include "sql/execution/plan_graph.h"

#include <algorithm>
#include <utility>

#include "sql/formats/internal_format.h"
#include "sql/plan/row_order.h"

namespace highwater::sql {
namespace {

using streams::Event;
using streams::NodeId;
using streams::Output;

// By join.
std::vector<MissingSources> find_missing_sources(const Analysis& analysis) {
  static_assert(max_joins < 63);
  std::vector<MissingSources> result;
  SourceSet optional = 0;
  for (const AnalyzedJoin& join : analysis.joins) {
    MissingSources own{.joined = SourceSet{2} << result.size()};
    // A table cannot have two rows without a partner under one key.
    if (join.left_is_key && (join.strategy != JoinStrategy::table_table || join.kind != JoinKind::outer)) {
      const auto source =
          std::ranges::find(analysis.sources, columns_in({join.left})[0]->qualifier, &AliasedSource::alias);
      own.tested = optional & (SourceSet{1} << (source - analysis.sources.begin()));
    }
    for (MissingSources& earlier : result) earlier.tested_later |= own.tested;
    if (join.kind == JoinKind::left || join.kind == JoinKind::outer) optional |= own.joined;
    if (join.kind == JoinKind::right || join.kind == JoinKind::outer) optional |= own.joined - 1;
    result.push_back(own);
  }
  return result;
}

bool lists_missing_sources(const Plan& plan, const Step& step) {
  if (is_any<JoinStep>(step)) return missing_sources_at(plan, step).tested_later != 0;
  return !step.inputs.empty() && lists_missing_sources(plan, plan.steps[step.inputs[0]]);
}

}  // namespace

PlanGraph::PlanGraph(const Plan& own_plan, SharedGraph& shared_graph, std::string store_prefix)
    : plan(own_plan),
      shared(shared_graph),
      graph(shared.graph),
      log(shared.context.log),
      prefix(std::move(store_prefix)),
      use(prefix.empty() ? ResultUse::written : ResultUse::recomputed),
      looked_up_steps(find_looked_up_steps(plan, use)),
      orders(derive_order(plan, use)) {}

StepInput PlanGraph::rows(const Step& step, std::size_t side) const {
  const Step& from = plan.steps[step.inputs[side]];
  return {input(step, side).node, from.key_width, from.width, from.changes};
}

streams::Format PlanGraph::stored_format(const Step& step) const {
  const Partitioning& by = step.partitioning;
  const CodecPtr key =
      by.source && by.is_reproducible() ? topic_format(*by.source, nullptr).key : internal_codec(step.key_width);
  return with_window({key, internal_codec(step.width + (lists_missing_sources(plan, step) ? 1 : 0))}, by.window);
}

streams::StoreSpec PlanGraph::result_store() const {
  return {"result", stored_format(plan.steps.back()), streams::Milliseconds(plan.window_lifetime.value_or(0))};
}

MissingSources missing_sources_at(const Plan& plan, const Step& join) {
  const auto earlier = std::count_if(plan.steps.data(), &join, [](const Step& it) { return is_any<JoinStep>(it); });
  return find_missing_sources(plan.analysis)[static_cast<std::size_t>(earlier)];
}

NodeId filter_stream(streams::Graph& graph, NodeId stream, streams::Predicate keep) {
  return graph.transform(stream, [test = std::move(keep)](const Event& event, Output& out) {
    if (event.value != nullptr && test(event)) out.forward(event);
  });
}

NodeId map_stream(streams::Graph& graph, NodeId stream, streams::Mapper function) {
  return graph.transform(stream, [map = std::move(function)](Event event, Output& out) {
    if (event.value != nullptr) event.value = map(event);
    out.forward(event);
  });
}

streams::Mapper as_mapper(streams::Predicate keep) {
  return [test = std::move(keep)](const Event& event) { return test(event) ? event.value : nullptr; };
}

NodeId with_old_values(streams::Graph& graph, NodeId table) {
  return graph.filter_table(table, [](const Event&) { return true; });
}

NodeId add_filter(const PlanGraph& part, const FilterStep& filter, const Step& step) {
  const StepOutput& input = part.input(step);
  const streams::Predicate keep = row_predicate(filter.predicate, part.log);
  if (step.kind == SourceKind::table) return part.graph.filter_table(input.node, keep);
  const NodeId filtered = filter_stream(part.graph, input.node, keep);
  if (input.source_reader) part.graph.select_in_batches(filtered, row_selector(filter.predicate, *input.source_reader));
  return filtered;
}

NodeId add_projection(const PlanGraph& part, const streams::Mapper& project, const Step& step) {
  const NodeId input = part.input(step).node;
  return step.kind == SourceKind::table ? part.graph.map_table(input, project) : map_stream(part.graph, input, project);
}

}  // namespace highwater::sql
