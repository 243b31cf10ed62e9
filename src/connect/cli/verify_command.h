// `highwater connector verify`: starts a verification on the worker, follows it and prints its result.
#pragma once

#include <vector>

#include "toolkit/service_client/endpoint.h"

namespace highwater::services {

// Without those of the endpoint and the connector's name.
std::vector<tools::ArgumentRule> verify_rules();
// Returns the exit status.
// For a sink that runs in another Connect cluster than its source.
std::string move_sink_advice(const std::string& sink, std::string_view old_url);
int verify_connector(const Endpoint& endpoint, const tools::Arguments& arguments);

}  // namespace highwater::services
