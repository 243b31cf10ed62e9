// The services' part of a cluster's health, for `highwater status` and the console's overview.
#pragma once

#include <string>
#include <vector>

#include "client/health/health.h"
#include "toolkit/usage/survey.h"

namespace highwater::usage {

// Adds the services that do not answer or are short of memory, and their work that makes no progress, to `cluster`.
// Returns notes, as add_work_problems() does. Blocks.
std::vector<std::string> check_services(ClusterEvidence evidence, Services services, client::health::Health& cluster);

}  // namespace highwater::usage
