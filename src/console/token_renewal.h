// Keeps the token of an OpenID session fresh while work goes on in its name, also while that work waits for a slow
// browser or broker.
#pragma once

#include <highwater/runtime.h>

#include <functional>
#include <string>

#include "console/sessions.h"

namespace highwater::console {

// Calls Caller::renew twice a second, and `on_token` with the Authorization header that it returns. Both may block. The
// task is empty for a caller whose credentials never change.
kafka::Task keep_renewing(const Caller& caller, const kafka::Runtime& runtime,
                          std::function<void(const std::string&)> on_token = {});

// Why the caller's token can no longer be renewed, as a sentence; empty if it can, or need not be. Blocks.
std::string renewal_failure(const Caller& caller);
// The last message of a stream whose login has ended. Blocks.
std::string session_end_message(const Caller& caller);

}  // namespace highwater::console
