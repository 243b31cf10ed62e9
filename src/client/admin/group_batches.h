// The calls of share_groups.h and streams_groups.h for many groups, with requests per coordinator, not per group.
#pragma once

#include <set>
#include <string>

#include "client/admin/share_groups.h"
#include "client/admin/streams_groups.h"

namespace highwater::client::admin {

io::Task<Results<std::string, ShareGroupDescription>> describe_share_groups(Client client,
                                                                            std::set<std::string> groups);
io::Task<Results<std::string, ShareGroupOffsets>> list_offsets_of_share_groups(Client client,
                                                                               std::set<std::string> groups);
io::Task<Results<std::string, StreamsGroupDescription>> describe_streams_groups(Client client,
                                                                                std::set<std::string> groups);

}  // namespace highwater::client::admin
