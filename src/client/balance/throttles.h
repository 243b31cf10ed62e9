// Reads and changes the configuration that machines/balance/throttle.h describes.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "client/balance/survey.h"
#include "common/machines/balance/throttle.h"

namespace highwater::balance {

// Of `topics` and of the marked ones.
io::Task<admin::Result<ThrottleConfigs>> read_throttles(admin::Client client, std::set<std::string> topics);

// The lower of the rates for leaders and followers.
std::optional<std::int64_t> rate_in(const Configs& configs);
// Whether an operator has set a default rate, which our edits leave alone.
bool has_fixed_rate(const ThrottleConfigs& configs);
// The rates that are set for single brokers. One that does not respond is left out.
io::Task<std::map<NodeId, std::int64_t>> read_broker_rates(admin::Client client, std::set<NodeId> brokers);

// Topics that no longer exist are skipped.
io::Task<admin::Status> edit_configs(admin::Client client, ConfigEdits edits);

}  // namespace highwater::balance
