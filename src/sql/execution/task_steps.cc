#include "sql/execution/task_steps.h"

namespace highwater::sql {

std::vector<bool> find_combining_steps(const Plan& plan, std::span<const StepOrder> orders) {
  std::vector<bool> combines(plan.steps.size(), plan.is_relational && skips_versions(plan) && !plan.window);
  for (std::size_t index = combines.size(); index-- > 0;) {
    if (orders[index].need != OrderNeed::none) combines[index] = false;
    for (const std::size_t input : plan.steps[index].inputs) combines[input] = combines[input] && combines[index];
  }
  return combines;
}

std::optional<std::string> result_buffer_store(const Plan& plan) {
  // Since the last topic.
  struct Path {
    std::string join;
    bool has_parts = false;
  };
  std::vector<Path> paths;
  for (const Step& step : plan.steps) {
    Path own;
    for (const std::size_t input : step.inputs) {
      if (own.join.empty()) own.join = paths[input].join;
      own.has_parts = own.has_parts || paths[input].has_parts;
    }
    if (step.changes && (is_any<OverStep>(step) || (is_any<GroupStep, RankStep>(step) && !own.join.empty())))
      own.has_parts = true;
    const auto* join = std::get_if<RowJoinStep>(&step.operation);
    if (join != nullptr && !join->within && !join->is_lookup && !join->is_current) own.join = join->name;
    const auto* exchange = std::get_if<ExchangeStep>(&step.operation);
    paths.push_back(exchange != nullptr && !exchange->topic.empty() ? Path() : own);
  }
  return paths.back().has_parts ? std::optional(paths.back().join) : std::nullopt;
}

bool has_total(const Plan& plan, std::size_t index) {
  while (is_any<ExchangeStep, ProjectStep, FilterStep>(plan.steps[index])) index = plan.steps[index].inputs[0];
  const Step& step = plan.steps[index];
  return is_any<GroupStep>(step) && step.changes && step.key_width == 0;
}

}  // namespace highwater::sql
