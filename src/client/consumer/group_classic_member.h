// A consumer in a classic group: the "consumer" protocol type on top of ClassicMembership. Kafka: ConsumerCoordinator.
#pragma once

#include "client/consumer/classic_membership.h"
#include "client/consumer/group_member.h"

namespace highwater::client {

class ClassicGroupMember final : public GroupMember, private GroupProtocol {
 public:
  ClassicGroupMember(Cluster& cluster, GroupOptions options)
      : GroupMember(cluster, std::move(options)), membership_(coordinator_, options_, identity_) {}

  io::Task<void> keep_alive() override;
  io::Task<ClientResult<void>> leave() override;

 private:
  std::string type() const override { return "consumer"; }
  std::vector<Offer> offers() override;
  io::Task<GroupResult<Assignments>> assign(JoinedGroup group) override;

  io::Task<GroupChange> take_step() override;
  io::Task<GroupChange> join();
  GroupChange rejoin();
  GroupChange handle_error(GroupError error);
  // Null if the coordinator chose a protocol that was not offered.
  const Assignor* assignor_named(const std::string& name) const;
  GroupError unreadable(std::string_view what) const;

  // The leader starts a rebalance when the group's topics gain or lose partitions.
  io::Task<bool> have_partitions_changed();
  // By the metadata that the consumer has loaded meanwhile.
  bool are_counts_outdated() const;
  io::Task<ClientResult<void>> count_partitions(std::vector<std::string> topics);
  // Asks the coordinator whether the members' assignments cover exactly the partitions in counts_. Also true during a
  // rebalance, since the leader then assigns again.
  io::Task<ClientResult<bool>> is_assignment_current();

  ClassicMembership membership_;
  bool joined_ = false;
  GroupPartitions last_assignment_;
  std::int32_t assigned_in_ = -1;  // the generation of last_assignment_
  PartitionCounts counts_;
  Instant next_count_ = Instant::never();
  // A static leader that restarts keeps the group's old assignment (skip_assignment), which may lack partitions that
  // were added meanwhile. True until that is checked.
  bool is_inherited_ = false;
};

}  // namespace highwater::client
