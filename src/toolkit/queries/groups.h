// Blocking admin calls about groups, with the wording of Apache's tools.
#pragma once

#include <string>
#include <vector>

#include "client/admin/groups.h"
#include "client/admin/offsets.h"
#include "toolkit/queries/catalog.h"

namespace highwater::tools {

using admin::GroupDescription;
using admin::GroupFilter;
using admin::GroupOffsets;
using admin::ListedGroup;
using admin::MemberDescription;

// Types are capitalized: "Classic", "Consumer".
Outcome<std::vector<ListedGroup>> list_groups(Session& session, const GroupFilter& filter);
// Refuses a group whose members are not consumers.
Outcome<GroupDescription> describe_group(Session& session, const std::string& group);
// The last committed offsets, without waiting for open transactions.
Outcome<GroupOffsets> committed_offsets(Session& session, const std::string& group);
Outcome<void> delete_group(Session& session, const std::string& group);

}  // namespace highwater::tools
