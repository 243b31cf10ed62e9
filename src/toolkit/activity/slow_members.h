// Finds the members of groups that fall behind while the others keep up (docs/cluster/top.md#what-stands-out). Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/lag/group_lag.h"
#include "toolkit/activity/findings.h"

namespace highwater::activity {

using GroupLags = std::map<std::string, client::lag::GroupLag>;  // by group id, with ages

std::vector<Finding> find_slow_members(const Report& report, const GroupLags& groups);

}  // namespace highwater::activity
