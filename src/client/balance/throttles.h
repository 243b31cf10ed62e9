// Reads and changes the configuration that machines/balance/throttle.h describes.
#pragma once

#include <set>
#include <string>

#include "client/balance/survey.h"
#include "common/machines/balance/throttle.h"

namespace highwater::balance {

// Of `topics` and of the marked ones.
io::Task<admin::Result<ThrottleConfigs>> read_throttles(admin::Client client, std::set<std::string> topics);

// Topics that no longer exist are skipped.
io::Task<admin::Status> edit_configs(admin::Client client, ConfigEdits edits);

}  // namespace highwater::balance
