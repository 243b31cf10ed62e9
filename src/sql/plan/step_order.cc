#include "sql/plan/step_order.h"

#include <algorithm>
#include <variant>

namespace highwater::sql {
namespace {

constexpr StepOrder for_lookup{OrderNeed::time,
                               "each stream record joins the row that the table had at the record's time"};
constexpr StepOrder for_later_lookups{
    OrderNeed::time, "the table writes every update of a row in time order, for streams that may join it"};
constexpr StepOrder for_function{OrderNeed::time, "its result depends on the order of the rows"};
constexpr StepOrder for_ttl{OrderNeed::time, "its state expires by event time"};

bool is_lookup(const Step& step) {
  if (const auto* join = std::get_if<RowJoinStep>(&step.operation)) return join->is_lookup;
  const auto* join = std::get_if<JoinStep>(&step.operation);
  return join != nullptr && join->join.strategy == JoinStrategy::stream_table;
}

bool is_final_window(const Step& step) {
  if (const auto* group = std::get_if<GroupStep>(&step.operation)) return group->emit == Emit::final;
  const auto* aggregate = std::get_if<AggregateStep>(&step.operation);
  return aggregate != nullptr && aggregate->is_final;
}

bool has_state(const Plan& plan, const Step& step) {
  return is_any<TableStep, JoinStep>(step) ||
         (!is_any<ProjectStep, ResultStep>(step) && !plan.state_text(step).empty());
}

std::int64_t largest_window(const Plan& plan) {
  std::int64_t size = 0;
  for (const Step& step : plan.steps) {
    if (const auto window = window_of(step)) size = std::max(size, window->size);
    if (step.partitioning.window) size = std::max(size, step.partitioning.window->size);
  }
  return size;
}

// What a step needs for its own result.
struct OwnNeed {
  const Plan& plan;
  const Step& step;

  const Step& input() const { return plan.steps[step.inputs[0]]; }

  StepOrder until_expiry(std::int64_t lifetime) const {
    return {OrderNeed::bounded, "its window state expires", std::max<std::int64_t>(lifetime - largest_window(plan), 0)};
  }
  StepOrder until_expiry(const std::optional<Expiry>& expiry) const {
    return expiry ? until_expiry(expiry->lifetime) : StepOrder();
  }
  StepOrder of_window(const WindowClause& window) const {
    if (is_final_window(step) || window.kind == WindowKind::session) return {OrderNeed::time, "it closes windows"};
    return {OrderNeed::bounded, "its windows accept rows only during their grace period",
            grace_of(window, Emit::changes)};
  }
  bool is_sorted_for_result() const {
    const auto* exchange = std::get_if<ExchangeStep>(&input().operation);
    return exchange != nullptr && !exchange->sorting_store.empty() && !exchange->sorts_for_lookups;
  }
  StepOrder of_join(bool combines_tables) const {
    if (is_lookup(step)) return {OrderNeed::time, "each row is joined with the table as of the row's time"};
    return combines_tables ? StepOrder() : StepOrder{OrderNeed::time, "the query joins streams by event time"};
  }

  StepOrder operator()(const TableStep&) const { return {}; }
  StepOrder operator()(const JoinStep&) const { return of_join(is_table(step)); }
  StepOrder operator()(const RowJoinStep& join) const {
    if (join.is_current)
      return {OrderNeed::time,
              "each row of the stream is joined only after the table's topic has been read to its end"};
    if (join.ttl) return for_ttl;
    return step.changes && !join.within && !join.is_lookup ? until_expiry(join.expiry) : of_join(false);
  }
  StepOrder operator()(const AggregateStep& aggregate) const {
    const auto is_order_dependent = [](const ExprPtr& call) {
      return call->text.ends_with("_BY_OFFSET") || call->text.starts_with("COLLECT_");
    };
    if (aggregate.window) return of_window(*aggregate.window);
    const bool of_stream = aggregate.table_key.empty();
    return of_stream && std::ranges::any_of(plan.analysis.aggregates, is_order_dependent) ? for_function : StepOrder();
  }
  StepOrder operator()(const GroupStep& group) const {
    if (group.window) return of_window(*group.window);
    if (is_sorted_for_result()) return for_function;
    if (group.ttl) return for_ttl;
    return step.changes ? until_expiry(group.expiry) : StepOrder{OrderNeed::time, "it closes windows"};
  }
  StepOrder operator()(const RankStep& rank) const {
    if (rank.ttl) return for_ttl;
    return rank.keeps_first && !rank.order.empty() ? for_function : until_expiry(rank.expiry);
  }
  StepOrder operator()(const OverStep& over) const { return step.changes ? until_expiry(over.expiry) : for_function; }
  StepOrder operator()(const TimeFilterStep&) const { return {}; }
  StepOrder operator()(const ClockStep&) const { return {}; }
  StepOrder operator()(const RecursionStep&) const { return {}; }
  StepOrder operator()(const IdentityStep&) const { return {}; }
  StepOrder operator()(const LatestStep& latest) const { return until_expiry(latest.expiry); }
  StepOrder operator()(const ChangesStep& changes) const {
    const Source* source = source_of(input());
    return changes.lifetime && (source == nullptr || !source->is_final) ? until_expiry(*changes.lifetime) : StepOrder();
  }
  StepOrder operator()(const auto&) const { return has_state(plan, step) ? for_function : StepOrder(); }
};

// Counts, sums and rankings are seldom looked up, unlike the latest row of each key.
bool is_summary(const Plan& plan, const Step& step) {
  if (const auto* rank = std::get_if<RankStep>(&step.operation))
    return rank->limit > 1 || rank->expiry || plan.steps[step.inputs[0]].changes;
  return is_any<AggregateStep, GroupStep>(step);
}

}  // namespace

bool keeps_versions(const Plan& plan) { return plan.rules.layout.has_all_versions || plan.versions == Versions::kept; }

const Source* source_of(const Step& step) {
  const auto* read = std::get_if<ReadStep>(&step.operation);
  return read != nullptr ? read->source.get() : nullptr;
}

std::optional<WindowClause> window_of(const Step& step) {
  if (const auto* group = std::get_if<GroupStep>(&step.operation)) return group->window;
  const auto* aggregate = std::get_if<AggregateStep>(&step.operation);
  return aggregate != nullptr ? aggregate->window : std::nullopt;
}

bool is_table(const Step& step) { return step.changes || step.kind == SourceKind::table; }

std::vector<bool> find_looked_up_steps(const Plan& plan, ResultUse use) {
  std::vector<bool> marks(plan.steps.size());
  marks.back() = use == ResultUse::recomputed;
  for (std::size_t index = marks.size(); index-- > 0;) {
    const Step& step = plan.steps[index];
    if (is_lookup(step)) marks[step.inputs[1]] = true;
    if (!marks[index]) continue;
    for (const std::size_t input : step.inputs) {
      const Source* source = source_of(plan.steps[input]);
      const bool is_repartitioned_table =
          is_any<RepartitionStep>(plan.steps[input]) && is_any<TableStep, ChangesStep>(step);
      if (source != nullptr ? source->kind == SourceKind::table : is_repartitioned_table || is_table(plan.steps[input]))
        marks[input] = true;
    }
  }
  return marks;
}

std::vector<StepOrder> derive_order(const Plan& plan, ResultUse use) {
  const std::vector<bool> is_looked_up = find_looked_up_steps(plan, use);
  std::vector<StepOrder> orders;
  for (const Step& step : plan.steps) {
    StepOrder order = std::visit(OwnNeed{plan, step}, step.operation);
    if (order.need != OrderNeed::time && has_state(plan, step)) {
      if (keeps_versions(plan)) order = for_later_lookups;
      if (is_looked_up[orders.size()] || use == ResultUse::recomputed) order = for_lookup;
    }
    // An exchange sorts for the step after it.
    for (const std::size_t input : step.inputs)
      if (order.need == OrderNeed::time && is_any<ExchangeStep>(plan.steps[input])) orders[input] = order;
    const auto* exchange = std::get_if<ExchangeStep>(&step.operation);
    if (exchange != nullptr && !exchange->sorting_store.empty() && !exchange->sorts_for_lookups) order = for_function;
    orders.push_back(order);
  }
  return orders;
}

bool needs_order(const Plan& plan) {
  return std::ranges::any_of(derive_order(plan), [](const StepOrder& order) { return order.need != OrderNeed::none; });
}

bool skips_versions(const Plan& plan) {
  if (plan.analysis.kind != SourceKind::table) return false;
  if (plan.versions == Versions::skipped) return true;
  if (keeps_versions(plan) || plan.is_looked_up || !plan.recomputed.empty()) return false;
  // The versions within a cut are states that the input never had.
  if (plan.rules.is_view && !needs_order(plan)) return true;
  if (depends_on_wall_clock(plan)) return false;
  const std::vector<bool> is_looked_up = find_looked_up_steps(plan);
  const std::vector<StepOrder> orders = derive_order(plan);
  bool skips = false;
  for (std::size_t index = 0; index < plan.steps.size(); ++index) {
    const Step& step = plan.steps[index];
    // The cache combines the updates of all aggregates of a query, or of none.
    if (is_looked_up[index] && is_any<AggregateStep, GroupStep>(step)) return false;
    // Its filter could not delete a row that a run has written before it crashed, and the next run skips.
    if (is_any<FilterStep>(step) && is_any<AggregateStep>(plan.steps[step.inputs[0]])) return false;
    if (is_looked_up[index] || orders[index].need == OrderNeed::time) continue;
    const Source* source = source_of(step);
    skips = skips || is_summary(plan, step) || (source != nullptr && source->skips_versions);
  }
  return skips;
}

bool lacks_versions(const Plan& plan) {
  if (plan.analysis.kind != SourceKind::table) return false;
  const std::vector<bool> is_looked_up = find_looked_up_steps(plan);
  for (std::size_t index = 0; index < plan.steps.size(); ++index)
    if (const Source* source = source_of(plan.steps[index]);
        source != nullptr && source->skips_versions && !is_looked_up[index])
      return true;
  return skips_versions(plan);
}

bool waits_for_writers(const Plan& plan) { return !skips_versions(plan) || needs_order(plan); }

bool depends_on_wall_clock(const Plan& plan) {
  return std::ranges::any_of(plan.steps, [](const Step& step) {
    const auto* read = std::get_if<ReadStep>(&step.operation);
    return read != nullptr ? read->ignores_time : is_any<TimeFilterStep, ClockStep>(step);
  });
}

bool has_final_rows(const Plan& plan) {
  const Step* step = &plan.steps.back();
  while (is_any<FilterStep, ProjectStep, RowtimeStep, ResultStep, TableStep, ChangesStep>(*step))
    step = &plan.steps[step->inputs[0]];
  const Source* source = source_of(*step);
  return plan.analysis.kind == SourceKind::table && (source != nullptr ? source->is_final : is_final_window(*step));
}

std::vector<SourceRead> source_reads(const Plan& plan) {
  std::vector<const Plan*> plans{&plan};
  for (const auto& [name, table] : plan.recomputed) plans.push_back(table.plan.get());
  std::vector<SourceRead> reads;
  for (const Plan* reader : plans) {
    for (const Step& step : reader->steps) {
      const auto* read = std::get_if<ReadStep>(&step.operation);
      if (read != nullptr && !plan.recomputed.contains(read->source->name)) reads.push_back({read->source, reader});
    }
  }
  return reads;
}

}  // namespace highwater::sql
