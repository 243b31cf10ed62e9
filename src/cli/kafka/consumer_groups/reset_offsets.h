// kafka-consumer-groups --reset-offsets: where groups shall go on.
#pragma once

#include <string>
#include <vector>

#include "toolkit/framework/options.h"
#include "toolkit/queries/groups.h"

namespace highwater::tools {

Outcome<void> reset_offsets(Session& session, const Options& options, const std::vector<std::string>& groups);

// The partitions that texts as "orders" and "orders:0,1" name. A topic that does not exist is refused.
Outcome<PartitionNames> parse_partitions(Session& session, const std::vector<std::string>& texts);
// Of one text with a colon.
Outcome<PartitionNames> parse_numbered(const std::string& text);

}  // namespace highwater::tools
