// What follows from the division of a relational plan into tasks, which meet only in repartition topics.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sql/plan/step_order.h"

namespace highwater::sql {

// By step: whether its changes may wait for a commit, because no later step depends on event time.
std::vector<bool> find_combining_steps(const Plan& plan, std::span<const StepOrder> orders);

// Set if the last task may compute a row of the result in parts: the store for add_result_buffer().
std::optional<std::string> result_buffer_store(const Plan& plan);

// Whether the step passes on the row of an aggregate without GROUP BY.
bool has_total(const Plan& plan, std::size_t index);

}  // namespace highwater::sql
