#include "sql/plan/row_order.h"

#include <algorithm>
#include <variant>

#include "sql/plan/step_order.h"

namespace highwater::sql {
namespace {

// Whether the test holds for the step or for one before it.
template <class Test>
bool reaches(const Plan& plan, std::size_t last, const Test& test) {
  std::vector<bool> marks;
  for (const Step& step : std::span(plan.steps).first(last + 1))
    marks.push_back(test(step) ||
                    std::ranges::any_of(step.inputs, [&](std::size_t input) -> bool { return marks[input]; }));
  return marks.back();
}

bool reads_delayed(const Step& step) {
  const Source* source = source_of(step);
  return source != nullptr && (source->disorder > 0 || source->order != RowOrder::by_time);
}

class OrderAnalysis {
 public:
  OrderAnalysis(const Plan& plan, std::span<const std::int64_t> delays)
      : plan_(plan), delays_(delays), needs_(derive_order(plan)) {}

  RowOrder result() {
    for (const Step& step : plan_.steps) orders_.push_back(order_of(step, orders_.size()));
    return orders_.back();
  }

 private:
  // A plan without delay stores does not declare the delay of its sources.
  bool is_delayed(std::size_t index) const { return delays_[index] > 0 || reaches(plan_, index, reads_delayed); }

  RowOrder order_of(const Step& step, std::size_t index) const {
    if (const Source* source = source_of(step); source != nullptr && source->kind == SourceKind::table)
      return source->order;
    if (!is_delayed(index)) return RowOrder::by_time;
    const auto* exchange = std::get_if<ExchangeStep>(&step.operation);
    const bool keeps_order = needs_[index].need == OrderNeed::time;
    if (exchange != nullptr && !exchange->sorting_store.empty() && keeps_order) return RowOrder::by_time;
    RowOrder input = step.inputs.empty() ? RowOrder::scattered : RowOrder::by_time;
    for (const std::size_t each : step.inputs) input = std::max(input, orders_[each]);
    if (!is_any<AggregateStep, GroupStep, RankStep, OverStep, JoinStep, RowJoinStep, RecursionStep>(step)) return input;
    const auto* aggregate = std::get_if<AggregateStep>(&step.operation);
    if (!is_table(step) || (aggregate != nullptr && aggregate->is_final)) return RowOrder::scattered;
    // Only the deletions of merged sessions are delayed.
    if (!std::ranges::any_of(step.inputs, [this](std::size_t each) { return is_delayed(each); }))
      return RowOrder::scattered;
    if (plan_.rules.layout.lacks_delay_stores || !keeps_order) return RowOrder::merged;
    if (aggregate != nullptr && aggregate->table_key.empty() && !aggregate->window) return RowOrder::by_time;
    const bool has_order = input == RowOrder::by_time && (step.inputs.size() == 1 || aligns_sides(index));
    return has_order ? RowOrder::by_time : RowOrder::merged;
  }

  // A join waits for the delayed tables of other queries, or delays its sides equally. It cannot do both.
  bool aligns_sides(std::size_t join) const {
    const auto is_delayed_stream = [this](const Step& step) {
      const Source* source = source_of(step);
      const bool is_stream = source != nullptr ? source->kind == SourceKind::stream : !is_table(step);
      return is_stream && delays_[static_cast<std::size_t>(&step - plan_.steps.data())] > 0;
    };
    return !plan_.is_relational || is_delayed_only_by_joins(plan_, join) || !reaches(plan_, join, is_delayed_stream);
  }

  const Plan& plan_;
  std::span<const std::int64_t> delays_;
  std::vector<StepOrder> needs_;
  std::vector<RowOrder> orders_;  // by step
};

}  // namespace

bool is_delayed_only_by_joins(const Plan& plan, std::size_t step) {
  return !reaches(plan, step, [](const Step& each) { return reads_delayed(each) || window_of(each); });
}

bool follows_windows(const Plan& plan, std::size_t step) {
  return reaches(plan, step, [](const Step& each) {
    return window_of(each) || (source_of(each) != nullptr && source_of(each)->window && source_of(each)->derived);
  });
}

RowOrder result_order(const Plan& plan, std::span<const std::int64_t> delays) {
  return OrderAnalysis(plan, delays).result();
}

}  // namespace highwater::sql
