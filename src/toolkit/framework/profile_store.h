// Saved connection profiles. Each is a client's properties file, NAME.properties in the profile directory. The file
// `current` beside them holds the name that `highwater profile use` chose.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "common/foundation/base/properties.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

// In the place of a name: use no profile.
inline constexpr std::string_view no_profile = "none";

// Empty if it is not set.
std::string environment_variable(const char* name);

// Fails for an invalid name, and without a home directory.
Outcome<std::string> profile_path(std::string_view name);
// Also fails if there is no such profile.
Outcome<std::string> existing_profile_path(std::string_view name);
std::set<std::string> profile_names();
// The name in the file `current`, or no_profile.
Outcome<std::string> saved_current_profile();
// HIGHWATER_PROFILE takes precedence over the saved name.
Outcome<std::string> current_profile();

// Both replace their file atomically. Only the owner can read it.
Outcome<void> save_profile(std::string_view name, const Properties& settings);
Outcome<void> save_current_profile(std::string_view name);

}  // namespace highwater::tools
