// Waits until a connector is in the state that a command has asked for. Workers answer such a request before they act.
#pragma once

#include <string>
#include <string_view>

#include "toolkit/service_client/endpoint.h"

namespace highwater::services {

// `state` is RUNNING, PAUSED or STOPPED. `before` is the status from before the request, or null. Returns the cause if
// a running task waits for another system. Fails if a task fails at its start, and after a minute.
Result<std::string> await_state(const Endpoint& worker, const std::string& name, std::string_view state,
                                const Json& before);

}  // namespace highwater::services
