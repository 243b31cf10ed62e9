// The steps of plan/relational_steps.h. Their operators take a RowChange, and only the result has a store that others
// read.
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <concepts>

#include "sql/execution/combined_changes.h"
#include "sql/execution/shared_rows.h"
#include "sql/execution/step_builder.h"
#include "sql/execution/task_steps.h"
#include "sql/execution/topic_steps.h"
#include "sql/plan/final_group.h"
#include "sql/plan/row_order.h"

namespace highwater::sql {
namespace {

using streams::Milliseconds;
using streams::NodeId;

template <class T>
concept KsqlOperation = std::same_as<T, RekeyStep> || std::same_as<T, TableStep> || std::same_as<T, JoinStep> ||
                        std::same_as<T, AggregateStep>;

class RelationalBuilder final : public StepBuilder {
 public:
  explicit RelationalBuilder(const PlanGraph& part) : part_(part), plan_(part.plan), graph_(part.graph) {}

  SqlResult<StepOutput> add_step(const Step& step) override;

  TableOutput add_table(const StepOutput& last) override {
    const Step& step = plan_.steps.back();
    NodeId rows = last.node;
    // After a replacement, the store passes on each update, so the buffer combines those of the groups.
    const std::optional<std::string> shared = result_buffer_store(plan_);
    const ResultBufferOptions buffer{.hides_parts = shared || (repeats_changes() && final_group(plan_)),
                                     .join_store = shared.value_or(""),
                                     .has_own_store = plan_.rules.is_view && part_.shared.context.may_follow_cuts};
    if (buffer.hides_parts || buffer.has_own_store)
      rows = add_result_buffer({rows, step.key_width, step.width}, buffer, graph_);
    const streams::StoreSpec result = part_.result_store();
    const StoredRows stored{result.name, graph_.to_table(rows, result)};
    if (repeats_changes()) return {with_old_values(graph_, stored.node), stored};
    rows = graph_.allow_skipping(stored.node);
    // Without a filter in between, each row of the result is the latest one of a group.
    std::size_t earlier = step.inputs[0];
    while (is_any<ProjectStep>(plan_.steps[earlier])) earlier = plan_.steps[earlier].inputs[0];
    const auto* group = std::get_if<GroupStep>(&plan_.steps[earlier].operation);
    if (group != nullptr && !group->window) graph_.allow_skipping(part_.outputs[earlier].node);
    return {rows, stored};
  }

  NodeId add_pushed_rows(const StepOutput& last) override { return last.node; }

 private:
  StepInput rows(const Step& step, std::size_t side = 0) const { return part_.rows(step, side); }
  OperatorContext operators() const { return part_.operators(); }

  // CREATE OR REPLACE has changed what the query makes of its final_group(), or else of its source's rows.
  bool repeats_changes() const { return plan_.revision > 0 && part_.use == ResultUse::written; }

  const ReadStep* shared_read_before(const Step& step) const {
    const Step* input = &plan_.steps[step.inputs[0]];
    if (is_any<RepartitionStep>(*input)) input = &plan_.steps[input->inputs[0]];
    const auto* read = std::get_if<ReadStep>(&input->operation);
    return read != nullptr && plan_.shared_rows.contains(read->source->name) ? read : nullptr;
  }

  bool is_revised() const { return repeats_changes() && part_.index() > final_group(plan_).value_or(0); }

  // The stream of a lookup waits for the table's delay anyway, so sorting adds no latency there.
  StepInput ordered_rows(const Step& step, const std::string& name) const {
    const auto* exchange = std::get_if<ExchangeStep>(&plan_.steps[step.inputs[0]].operation);
    if (!part_.is_looked_up() || (exchange != nullptr && !exchange->sorting_store.empty())) return rows(step);
    return delayed_rows(step, 0, name, graph_.disorder(rows(step).node));
  }

  StepInput delayed_rows(const Step& step, std::size_t side, const std::string& name, Milliseconds delay) const {
    StepInput from = rows(step, side);
    if (delay.count() == 0) return from;
    // The timestamps of a window's rows never go back, and those rows need not ever be retracted.
    if (from.changes && !follows_windows(plan_, step.inputs[side]))
      from.node = add_retraction_times(from, name + "-times", graph_);
    from.node = add_delay(from, name + "-sorted", delay, graph_);
    return from;
  }

  template <KsqlOperation Operation>
  static SqlResult<StepOutput> add(const Operation&, const Step& step) {
    return invalid(fmt::format("A relational plan cannot have the step {}.", step.name()));
  }

  SqlResult<StepOutput> add(const ReadStep& read, const Step& step) const { return add_read(part_, read, step); }
  StepOutput add(const RepartitionStep& it, const Step& step) const { return add_repartition(part_, it, step); }

  StepOutput add(const ChangesStep& changes, const Step& step) const {
    const NodeId input = rows(step).node;
    if (const ReadStep* read = shared_read_before(step)) {
      const std::uint64_t revision = repeats_changes() && !final_group(plan_) ? plan_.revision : 0;
      return {add_shared_read({*read, changes.store, revision, part_.shared.context.faults}, input, operators())};
    }
    streams::StoreSpec store{changes.store, part_.stored_format(step)};
    if (changes.lifetime) store.retention = Milliseconds(*changes.lifetime) + graph_.disorder(input);
    store.is_final = part_.order().need == OrderNeed::none;
    const NodeId table = graph_.to_table(input, store);
    const NodeId changed = with_old_values(graph_, table);
    if (!repeats_changes() || final_group(plan_)) return {changed};
    return {graph_.merge(changed, graph_.repeat_rows(table, "revision", plan_.revision))};
  }

  StepOutput add(const FilterStep& filter, const Step& step) const {
    const NodeId input = rows(step).node;
    if (is_revised()) return {add_revised_filter(graph_, input, filter.predicate, part_.log)};
    if (!step.changes) return {add_filter(part_, filter, step)};
    return {add_change_mapper(graph_, input, part_.log, [&](const ProcessingLog& log) {
      return as_mapper(row_predicate(filter.predicate, log));
    })};
  }

  StepOutput add(const ProjectStep& project, const Step& step) const {
    const FailedRows failed = operators().failed_rows;
    if (step.changes && failed == FailedRows::left_out && is_revised())
      return {add_revised_projection(graph_, rows(step).node, project.columns, part_.log)};
    const auto projector = [&](const ProcessingLog& log) { return row_projector(project.columns, log, failed); };
    if (!step.changes) return {add_projection(part_, projector(part_.log), step)};
    return {add_change_mapper(graph_, rows(step).node, part_.log, projector)};
  }

  StepOutput add(const ExchangeStep& it, const Step& step) const {
    ExchangeStep exchange = it;
    if (!part_.needs_time_order()) exchange.sorting_store.clear();
    return {add_exchange(exchange, rows(step), operators())};
  }

  StepOutput add(const GroupStep& it, const Step& step) const {
    const bool repeats = repeats_changes() && final_group(plan_) == part_.index();
    return {add_group(it, ordered_rows(step, it.store), operators(), repeats ? plan_.revision : 0)};
  }

  StepOutput add(const RowJoinStep& it, const Step& step) const {
    std::array sides{rows(step), rows(step, 1)};
    // A delayed version would meet later rows of the other side, and take their time. The rows of a window may be
    // delayed for as long as it lives, so only a lookup is worth that wait. Those of another query are waited for.
    const Milliseconds delay = std::max(graph_.disorder(sides[0].node), graph_.disorder(sides[1].node));
    const bool aligns = step.changes && part_.needs_time_order() && is_delayed_only_by_joins(plan_, part_.index());
    for (std::size_t side = 0; side < sides.size(); ++side) {
      if (part_.is_looked_up() || (aligns && graph_.disorder(sides[side].node) < delay))
        sides[side] = delayed_rows(step, side, it.name + (side == 0 ? "-left" : "-right"), delay);
      // Each version of a total meets all rows, so a join that has fallen behind must skip some.
      if (part_.may_combine() && has_total(plan_, step.inputs[side]))
        sides[side].node = add_change_combiner(sides[side], graph_);
    }
    return {add_row_join(it, sides[0], sides[1], operators())};
  }

  std::vector<StepInput> all_rows(const Step& step) const {
    std::vector<StepInput> inputs;
    for (std::size_t side = 0; side < step.inputs.size(); ++side) inputs.push_back(rows(step, side));
    return inputs;
  }
  StepOutput add(const UnionStep&, const Step& step) const { return {add_union(all_rows(step), graph_)}; }
  StepOutput add(const RecursionStep& it, const Step& step) const {
    return {add_recursion(it, all_rows(step), operators())};
  }

  StepOutput add(const RankStep& it, const Step& step) const {
    return {add_rank(it, ordered_rows(step, it.store), operators())};
  }
  StepOutput add(const OverStep& it, const Step& step) const {
    return {(step.changes ? add_changing_over : add_stream_over)(it, ordered_rows(step, it.store), operators())};
  }
  StepOutput add(const TimeFilterStep& it, const Step& step) const {
    return {add_time_filter(it, rows(step), operators())};
  }
  StepOutput add(const ClockStep& it, const Step& step) const { return {add_clock(it, rows(step), operators())}; }
  StepOutput add(const ExplodeStep& it, const Step& step) const { return {add_explode(it, rows(step), operators())}; }
  StepOutput add(const IdentityStep& it, const Step& step) const { return {add_identity(it, rows(step), operators())}; }
  StepOutput add(const LatestStep& it, const Step& step) const { return {add_latest(it, rows(step), operators())}; }
  StepOutput add(const WindowsStep& it, const Step& step) const { return {add_windows(it, rows(step), operators())}; }
  StepOutput add(const RowtimeStep&, const Step& step) const { return {add_rowtime(rows(step), operators())}; }
  StepOutput add(const ResultStep&, const Step& step) const { return {add_result(step, rows(step), operators())}; }

  const PlanGraph& part_;
  const Plan& plan_;
  streams::Graph& graph_;
};

SqlResult<StepOutput> RelationalBuilder::add_step(const Step& step) {
  return std::visit([&](const auto& it) -> SqlResult<StepOutput> { return add(it, step); }, step.operation);
}

}  // namespace

std::unique_ptr<StepBuilder> relational_builder(const PlanGraph& part) {
  return std::make_unique<RelationalBuilder>(part);
}

}  // namespace highwater::sql
