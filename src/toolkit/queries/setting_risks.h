// Changes of settings that let records expire sooner or make them less durable. Pure.
#pragma once

#include <string>
#include <string_view>

#include "common/foundation/base/properties.h"

namespace highwater::tools {

// Whether risk_of() can find anything for this key of a topic or of the brokers.
bool can_be_risky(std::string_view key);
// The consequence of the new value, or nothing. `effective` has the present settings, including the defaults.
std::string risk_of(const std::string& key, const std::string& value, const Properties& effective);

}  // namespace highwater::tools
