#include "client/consumer/group_member.h"

#include <utility>

#include "client/consumer/group_classic_member.h"
#include "client/consumer/group_consumer_member.h"

namespace highwater::client {

GroupMember::GroupMember(Cluster& cluster, GroupOptions options)
    : cluster_(&cluster), options_(std::move(options)), coordinator_(cluster, options_.group) {
  identity_.instance_id = options_.instance_id;
}

io::Task<GroupChange> GroupMember::step() {
  again_after(options_.heartbeat_interval);
  GroupChange change = co_await take_step();
  co_return change;
}

io::Task<ClientResult<std::map<GroupPartition, api::ErrorCode>>> GroupMember::commit(
    std::map<GroupPartition, OffsetToCommit> offsets) {
  auto codes = co_await coordinator_.commit(identity_, std::move(offsets));
  co_return codes;
}

io::Task<ClientResult<CommittedOffsets>> GroupMember::committed(GroupPartitions partitions) {
  auto offsets = co_await coordinator_.committed(reader(), std::move(partitions));
  co_return offsets;
}

void GroupMember::again_after(Duration pause) { next_step_ = cluster_->reactor().now() + pause; }

GroupChange GroupMember::trouble(const ClientError& error) {
  again_after(options_.backoff);
  GroupChange change;
  change.trouble = error;
  return change;
}

GroupChange GroupMember::lose_all() {
  again_after({});
  GroupChange change;
  change.lost = std::exchange(owned_, {});
  return change;
}

GroupChange GroupMember::own(GroupPartitions partitions) {
  GroupChange change;
  change.added = difference(partitions, owned_);
  change.revoked = difference(owned_, partitions);
  owned_ = std::move(partitions);
  return change;
}

std::unique_ptr<GroupMember> make_group_member(Cluster& cluster, GroupOptions options) {
  if (options.protocol == GroupOptions::Protocol::consumer) {
    return std::make_unique<ConsumerGroupMember>(cluster, std::move(options));
  }
  return std::make_unique<ClassicGroupMember>(cluster, std::move(options));
}

}  // namespace highwater::client
