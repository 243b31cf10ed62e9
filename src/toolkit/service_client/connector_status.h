// Reads a connector's status, also that of Apache's workers, which has only states and stack traces.
#pragma once

#include <string>
#include <string_view>

#include "common/foundation/json/json.h"

namespace highwater::services {

// Its first line, and the root cause of a Java exception.
std::string trace_summary(std::string_view trace);

// {"kind", "cause", "remedy"}, or null if there is none.
Json connector_problem(const Json& status);

}  // namespace highwater::services
