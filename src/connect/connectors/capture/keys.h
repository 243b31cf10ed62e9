// The keys that Debezium's connectors have in common, from release 0.9 to 3.3.
#pragma once

#include <vector>

#include "connect/api/connector.h"

namespace highwater::connect::capture {

// Adds those that Options reads, their older spellings, and the common ones that are refused or unused. A key of `own`
// replaces the common one of that name.
std::vector<ConfigKey> with_common_keys(std::initializer_list<std::vector<ConfigKey>> parts);

// For ConnectorClass::other_topics.
OtherTopics heartbeat_and_signal_topics(const Config& config);

}  // namespace highwater::connect::capture
