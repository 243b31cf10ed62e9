// The committed offsets of many groups. list_group_offsets() would open a connection for each.
#pragma once

#include <set>
#include <string>

#include "client/admin/offsets.h"

namespace highwater::client::admin {

// Does not wait for open transactions. Brokers omit the topics that the caller may not describe.
io::Task<Results<std::string, GroupOffsets>> list_committed_offsets(Client client, std::set<std::string> groups);

}  // namespace highwater::client::admin
