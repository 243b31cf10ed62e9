// The part of an extended query that a replacement may change without new state.
#pragma once

#include <cstddef>
#include <optional>

#include "sql/plan/step_order.h"

namespace highwater::sql {

// The step before the filters and projections with which the plan ends.
inline std::size_t last_stateful_step(const Plan& plan) {
  std::size_t index = plan.steps.size() - 1;
  while (is_any<FilterStep, ProjectStep, ResultStep>(plan.steps[index])) index = plan.steps[index].inputs[0];
  return index;
}

// That step, if it stores a group for each row of the result. With Plan::revision, it emits all groups again.
inline std::optional<std::size_t> final_group(const Plan& plan) {
  const std::size_t index = last_stateful_step(plan);
  const auto* group = std::get_if<GroupStep>(&plan.steps[index].operation);
  if (group == nullptr || !plan.steps[index].changes || group->window || group->closing || group->expiry)
    return std::nullopt;
  return index;
}

}  // namespace highwater::sql
