// The leader epoch in which each log begins. It tells a log that has begun again from the one that was uploaded.
#pragma once

#include <map>

#include "toolkit/framework/session.h"
#include "toolkit/queries/catalog.h"

namespace highwater::tools::tiered {

// Omits the partitions whose leader does not tell it. The session must know the leaders.
std::map<PartitionName, Epoch> find_first_epochs(Session& session, const PartitionNames& partitions);

}  // namespace highwater::tools::tiered
