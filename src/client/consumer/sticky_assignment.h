// The sticky strategy: as balanced as single moves can make it, and otherwise members keep what they own. Pure.
#pragma once

#include <map>
#include <vector>

#include "client/consumer/assignor.h"

namespace highwater::client {

// Index into `subscribers` by partition. Of two claims, the one from the later generation wins.
std::map<GroupPartition, std::size_t> owners_of(const std::vector<Subscriber>& subscribers);

// No member ends up with two partitions more than another member that could take one of them.
MemberAssignments assign_sticky(const std::vector<Subscriber>& subscribers, const PartitionCounts& counts);

}  // namespace highwater::client
