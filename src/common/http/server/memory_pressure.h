// What a service's server refuses near the memory limit of its process. In other programs, there is never any pressure.
// Any thread may call.
#pragma once

#include <cstddef>

#include "common/http/server/reservation.h"

namespace highwater::http {

// Has status 503, which asks the client to try again.
Rejection short_of_memory();
// For a handler that is about to add state which outlasts its request, and which takes about `bytes`. It must not ask
// for state that exists already, or before it frees any.
Result<void, Rejection> admit_new_state(std::size_t bytes = 0);

}  // namespace highwater::http
