// The connectors, queries and mirrors that make no progress, as problems of the cluster's health. Pure.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/health/health.h"
#include "toolkit/usage/map/use_map.h"

namespace highwater::usage {

inline constexpr std::string_view unreachable_service_remedy =
    "If the service is down, start it. Otherwise see its log and /readyz";

// Held, failed and stalled work makes the cluster degraded, and so does a named service that does not answer. Returns
// notes about what does not: work that is retrying, owners that are not checked, and services that were not asked. The
// last two also count as skipped checks.
std::vector<std::string> add_work_problems(std::span<const Dependent> dependents, std::span<const Gap> gaps,
                                           client::health::Health& cluster);

}  // namespace highwater::usage
