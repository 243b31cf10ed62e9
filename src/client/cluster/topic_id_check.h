// For commits that name topics without their ids: asks whether the offsets belong to the topics that have those names.
#pragma once

#include <map>

#include "client/cluster/group_types.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::client {

// Names the topics of the offsets that have an id. It creates none.
messages::MetadataRequest topic_id_request(const std::map<GroupPartition, OffsetToCommit>& offsets);
// UNKNOWN_TOPIC_ID for an offset whose topic has another id now, or else the topic's error.
std::map<GroupPartition, api::ErrorCode> outdated_offsets(const std::map<GroupPartition, OffsetToCommit>& offsets,
                                                          const messages::MetadataResponse& response);

}  // namespace highwater::client
