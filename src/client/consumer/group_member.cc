#include "client/consumer/group_member.h"

#include <functional>
#include <utility>

#include "client/consumer/group_classic_member.h"
#include "client/consumer/group_consumer_member.h"

namespace highwater::client {

GroupMember::GroupMember(Cluster& cluster, GroupOptions options)
    : cluster_(&cluster), options_(std::move(options)), coordinator_(cluster, options_.group) {
  identity_.instance_id = options_.instance_id;
}

io::Task<GroupChange> GroupMember::step() {
  step_after(options_.heartbeat_interval);
  GroupChange change = co_await take_step();
  co_return change;
}

Instant GroupMember::next_step() const {
  return resubscribed_ && next_step_ != Instant::never() ? Instant{} : next_step_;
}

void GroupMember::subscribe(std::vector<std::string> topics) {
  options_.topics = std::move(topics);
  resubscribed_ = true;
}

void GroupMember::step_after(Duration pause) {
  // Members that share an event loop send their heartbeats in few turns of it. Each keeps to its own slot of the
  // interval: after a broker's restart all would send at once, and each would need a connection.
  constexpr std::int64_t slot = Duration::from_ms(500).nanoseconds;
  next_step_ = cluster_->reactor().now() + pause;
  const std::int64_t slots = pause.nanoseconds / slot;
  if (slots < 4) return;
  const std::size_t hash = std::hash<std::string>{}(options_.group);
  const std::int64_t phase = static_cast<std::int64_t>(hash % static_cast<std::size_t>(slots)) * slot;
  next_step_.nanoseconds -= (next_step_.nanoseconds + phase) % (slots * slot);
}

GroupChange GroupMember::fail(GroupError error) {
  const bool is_fatal = error.action == ErrorAction::fatal;
  GroupChange change = is_fatal ? lose_all() : GroupChange();
  next_step_ = is_fatal ? Instant::never() : cluster_->reactor().now() + options_.backoff;
  change.error = std::move(error);
  return change;
}

GroupChange GroupMember::lose_all() {
  step_after({});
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
