// The health of the cluster and of its services, by the same checks as `highwater status`.
#pragma once

#include <vector>

#include "client/internal/health.h"
#include "console/api.h"

namespace highwater::console {

// Without the services. Takes seconds while a broker or the controller is silent.
Outcome<client::health::Health> check_cluster(const Call& call);

// `upstreams` outlives the routes.
void add_health_routes(Api& api, const std::vector<Upstream>& upstreams);

}  // namespace highwater::console
