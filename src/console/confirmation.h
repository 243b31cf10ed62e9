// A request that destroys data in use is refused unless its query has confirm=true. A page adds that once it has shown
// the user what would be lost.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"
#include "common/http/server/request.h"

namespace highwater::console {

bool is_confirmed(const http::Request& request);
// Otherwise a 409 with the cause "unconfirmed". `loss` is a sentence.
Result<void, http::Response> require_confirmation(const http::Request& request, std::string_view loss);

// What a request for another service would destroy, as a sentence; empty if nothing. `path` has its decoded segments.
std::string_view loss_in_service(std::string_view service, std::string_view method, std::span<const std::string> path);
// The other services do not know the parameter.
std::string without_confirmation(std::string_view target);

}  // namespace highwater::console
