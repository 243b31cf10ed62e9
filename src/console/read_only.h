// The read-only mode: its setting, and what it lets through to the other services.
#pragma once

#include <string_view>

#include "common/foundation/base/result.h"
#include "common/foundation/json/json.h"
#include "service/host/settings.h"

namespace highwater::console {

inline constexpr std::string_view read_only_key = "highwater.console.read.only";
inline constexpr std::string_view read_only_refusal = "This console is read-only.";

// Rejects a misspelled key, which would otherwise leave the cluster writable with only a warning.
bool read_read_only(services::Settings& settings);

// Whether the path of a SQL server takes statements by POST.
bool takes_statements(std::string_view path);
// Fails unless every statement in the body of such a request is known to change nothing.
Result<void> check_statements_only_read(const Json& body);

}  // namespace highwater::console
