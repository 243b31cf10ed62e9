// AWS's shared files, ~/.aws/config and ~/.aws/credentials.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater::object_store {

using Profile = std::map<std::string, std::string>;  // keys in lower case
using Profiles = std::map<std::string, Profile>;

// In `config`, the sections of profiles other than the default one are written [profile NAME].
enum class ProfileFile : std::uint8_t { config, credentials };

// A nested setting has the key BLOCK.KEY. The section [services NAME] is kept as the profile "services NAME".
// Adds the file's settings, which replace those that `profiles` has. The failure quotes nothing from the file.
Result<void> parse_profiles(std::string_view bytes, ProfileFile file, Profiles& profiles);

}  // namespace highwater::object_store
