// The client ids of the services' own lookups, whose negative answers are no faults.
#pragma once

#include <string_view>

namespace highwater::api {

// Reads a service's state topics, and asks for those that do not exist yet.
inline constexpr std::string_view state_client_id = "highwater-service-state";
// Asks with a user's credentials what that user may do.
inline constexpr std::string_view rights_client_id = "highwater-rights-check";

}  // namespace highwater::api
