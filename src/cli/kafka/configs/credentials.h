// SCRAM credentials of users (KIP-554), as kafka-configs shows and changes them.
#pragma once

#include <string>
#include <vector>

#include "toolkit/queries/resource_configs.h"

namespace highwater::tools {

bool is_mechanism(std::string_view key);

// Of these users; of all when there are none.
Outcome<void> describe_credentials(Session& session, const std::vector<std::string>& users);
// Keys are mechanisms, values "iterations=8192,password=secret".
Outcome<void> alter_credentials(Session& session, const std::string& user, const std::vector<ConfigChange>& changes);

}  // namespace highwater::tools
