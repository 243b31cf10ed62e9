// What kafka-consumer-groups --describe tells.
#pragma once

#include <string>
#include <vector>

#include "toolkit/framework/options.h"
#include "toolkit/queries/groups.h"

namespace highwater::tools {

// "bills:0;orders:0,1"
std::string assignment_text(const PartitionNames& partitions);

Outcome<void> describe_groups(Session& session, const Options& options, const std::vector<std::string>& groups);

}  // namespace highwater::tools
