// Which requests make a group machine keep more, so that a node that is short of memory can refuse just those.
#pragma once

#include <cstdint>

#include "broker/machines/group/group_machine.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::group {

enum class Growth : std::uint8_t {
  none,
  in_group,  // a member of a known group, or its first offset in a partition while it has no members
  lasting    // a group
};

Growth growth_by(const GroupMachine& machine, const messages::JoinGroupRequest& request);
Growth growth_by(const GroupMachine& machine, const messages::ConsumerGroupHeartbeatRequest& request);
Growth growth_by(const GroupMachine& machine, const messages::ShareGroupHeartbeatRequest& request);
Growth growth_by(const GroupMachine& machine, const messages::StreamsGroupHeartbeatRequest& request);
Growth growth_by(const GroupMachine& machine, const messages::AlterShareGroupOffsetsRequest& request);
Growth growth_by(const GroupMachine& machine, const messages::OffsetCommitRequest& request);
Growth growth_by(const GroupMachine& machine, const messages::TxnOffsetCommitRequest& request);

}  // namespace highwater::group
