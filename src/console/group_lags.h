// Reads the lag of groups with a caller's client, and words its errors.
#pragma once

#include <highwater/admin.h>

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "client/internal/lag.h"

namespace highwater::console {

namespace lag = client::lag;
using LagDepth = lag::LagOptions::Depth;

// A group needs only its id.
std::map<std::string, kafka::Result<lag::GroupLag>> read_group_lags(const kafka::Admin& admin,
                                                                    const std::vector<kafka::GroupName>& groups,
                                                                    LagDepth depth);
kafka::Result<lag::GroupLag> read_group_lag(const kafka::Admin& admin, const kafka::GroupName& group, LagDepth depth);

// A row of a group's `offsets`, which has Apache Kafka's figures. `offset_key` names the group's offset.
Json position_json(const lag::Partition& name, const lag::PartitionLag& partition, std::string_view offset_key);

}  // namespace highwater::console
