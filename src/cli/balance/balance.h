// `highwater balance`: shows a plan that evens out the brokers or empties some, and carries it out with --execute.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "common/machines/balance/planner.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {

int run_balance(std::span<const std::string> arguments);

// For other commands that move replicas; `throttle` is their --throttle. Call the first before planning. It waits for
// the moves of an interrupted run, and fails if others are in progress.
Outcome<void> await_earlier_moves(Session& session, std::optional<std::int64_t> throttle);
Outcome<void> execute_moves(Session& session, const balance::Plan& plan, std::optional<std::int64_t> throttle);

}  // namespace highwater::tools
