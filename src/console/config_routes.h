// The configuration of brokers and topics.
#pragma once

#include <string>
#include <vector>

#include "console/api.h"

namespace highwater::console {

// From the path of a request.
Outcome<NodeId> broker_id(const std::string& text);

// `upstreams` outlives the routes.
void add_config_routes(Api& api, const std::vector<Upstream>& upstreams);

}  // namespace highwater::console
