// `highwater connector migrate`: prints the plan for the connectors of another cluster, and carries it out.
#pragma once

#include <vector>

#include "toolkit/service_client/endpoint.h"

namespace highwater::services {

// Without those of the endpoint.
std::vector<tools::ArgumentRule> migrate_rules();
// Returns the exit status.
int migrate_connectors(const Endpoint& target, const tools::Arguments& arguments);

}  // namespace highwater::services
