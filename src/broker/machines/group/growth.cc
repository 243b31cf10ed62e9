#include "broker/machines/group/growth.h"

#include <string_view>

#include "common/protocol/messages/alter_share_group_offsets_request.h"
#include "common/protocol/messages/consumer_group_heartbeat_request.h"
#include "common/protocol/messages/join_group_request.h"
#include "common/protocol/messages/offset_commit_request.h"
#include "common/protocol/messages/share_group_heartbeat_request.h"
#include "common/protocol/messages/streams_group_heartbeat_request.h"
#include "common/protocol/messages/txn_offset_commit_request.h"

namespace highwater::group {
namespace {

Growth growth_by_member(const GroupMachine& machine, std::string_view group, bool is_new) {
  if (!is_new) return Growth::none;
  return machine.groups().contains(group) ? Growth::in_group : Growth::lasting;
}

// Members commit what they have processed, whatever it takes. A longer metadata text counts as a new offset.
template <class Request>
Growth growth_by_commit(const GroupMachine& machine, const Request& request) {
  const std::string_view group = request.group_id.view();
  const Offsets::Topics* const topics = machine.offsets().committed(group);
  const auto found = machine.groups().find(group);
  if (found == machine.groups().end()) return Growth::lasting;
  if (!found->second->is_empty()) return Growth::none;
  for (const auto& topic : request.topics) {
    const auto table = topics != nullptr ? topics->find(topic.name.view()) : Offsets::Topics::const_iterator();
    for (const auto& partition : topic.partitions) {
      const bool has_table = topics != nullptr && table != topics->end();
      const CommittedOffset* const before = has_table ? table->second.find(partition.partition_index) : nullptr;
      const std::size_t metadata = partition.committed_metadata ? partition.committed_metadata->view().size() : 0;
      constexpr std::size_t slack_bytes = 64;  // Kafka Streams' metadata varies a little
      if (before == nullptr || metadata > before->metadata().size() + slack_bytes) return Growth::in_group;
    }
  }
  return Growth::none;
}

}  // namespace

Growth growth_by(const GroupMachine& machine, const messages::JoinGroupRequest& request) {
  return growth_by_member(machine, request.group_id.view(), request.member_id.empty());
}

Growth growth_by(const GroupMachine& machine, const messages::ConsumerGroupHeartbeatRequest& request) {
  return growth_by_member(machine, request.group_id.view(), request.member_epoch == 0);
}

Growth growth_by(const GroupMachine& machine, const messages::ShareGroupHeartbeatRequest& request) {
  return growth_by_member(machine, request.group_id.view(), request.member_epoch == 0);
}

Growth growth_by(const GroupMachine& machine, const messages::StreamsGroupHeartbeatRequest& request) {
  return growth_by_member(machine, request.group_id.view(), request.member_epoch == 0);
}

Growth growth_by(const GroupMachine& machine, const messages::AlterShareGroupOffsetsRequest& request) {
  return machine.groups().contains(request.group_id.view()) ? Growth::none : Growth::lasting;
}

Growth growth_by(const GroupMachine& machine, const messages::OffsetCommitRequest& request) {
  return growth_by_commit(machine, request);
}

Growth growth_by(const GroupMachine& machine, const messages::TxnOffsetCommitRequest& request) {
  return growth_by_commit(machine, request);
}

}  // namespace highwater::group
