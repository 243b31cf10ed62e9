// A member that speaks the classic protocol: all members join, one of them assigns the partitions, all sync, and then
// send heartbeats until the next rebalance. Kafka: AbstractCoordinator, ConsumerCoordinator.
#pragma once

#include "client/consumer/group_member.h"
#include "protocol/messages/heartbeat_request.h"
#include "protocol/messages/join_group_response.h"

namespace highwater::client {

class ClassicGroupMember final : public GroupMember {
 public:
  ClassicGroupMember(Cluster& cluster, GroupOptions options) : GroupMember(cluster, std::move(options)) {}

  io::Task<void> keep_alive() override;
  io::Task<ClientResult<void>> leave() override;

 private:
  io::Task<GroupChange> take_step() override;
  MemberIdentity reader() const override { return {}; }

  messages::HeartbeatRequest heartbeat_request() const;
  io::Task<GroupChange> heartbeat();
  io::Task<GroupChange> join();
  io::Task<GroupChange> sync(messages::JoinGroupResponse joined);
  // Counts the partitions of these topics; the members share what was counted last.
  io::Task<ClientResult<void>> count_partitions(std::vector<std::string> topics);
  // Asks the coordinator whether the members' assignments cover exactly the partitions in counts_. Also true during a
  // rebalance, since the leader then assigns anew.
  io::Task<ClientResult<bool>> is_assignment_current();
  GroupChange refused(api::ErrorCode code);
  GroupChange rejoin();
  bool gives_up_all() const { return options_.protocol == GroupOptions::Protocol::range; }

  bool joined_ = false;
  std::int32_t assigned_in_ = -1;  // the generation that gave us what we own
  // Of the leader: the partitions of each topic when it last counted, to notice new ones.
  PartitionCounts counts_;
  Instant next_look_ = Instant::never();
  // A static leader that restarts keeps the group's old assignment (skip_assignment), which may lack partitions that
  // were added meanwhile. True until that is checked.
  bool is_inherited_ = false;
};

}  // namespace highwater::client
