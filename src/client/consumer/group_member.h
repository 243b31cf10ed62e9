// A member of a consumer group, in either of Kafka's two protocols. Its owner calls step() whenever next_step() has
// come, and applies each change before the next step. Consumer does this for applications.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/consumer/group_coordinator.h"
#include "client/consumer/group_options.h"

namespace highwater::client {

// What one step() changed.
struct GroupChange {
  GroupPartitions added;
  GroupPartitions revoked;  // owned until the next step() begins, so their offsets can still be committed
  GroupPartitions lost;     // may have another owner already
  // The member has to join again, and keeps what it owns if it does so before the group stops waiting for it.
  bool must_rejoin = false;
  // After ErrorAction::fatal all partitions are lost and there is no next step. Otherwise the next step retries.
  std::optional<GroupError> error;
};

class GroupMember {
 public:
  virtual ~GroupMember() = default;
  GroupMember(const GroupMember&) = delete;
  GroupMember& operator=(const GroupMember&) = delete;

  // One heartbeat, or a whole join, which may take a rebalance timeout.
  io::Task<GroupChange> step();
  Instant next_step() const;
  // Keeps the session alive while the owner is still applying the last change.
  virtual io::Task<void> keep_alive() = 0;
  // A static member keeps its place until its session expires. Another step() joins again.
  virtual io::Task<ClientResult<void>> leave() = 0;
  // The next step sends this subscription; in a classic group that starts a rebalance.
  void subscribe(std::vector<std::string> topics);

  const GroupPartitions& owned() const { return owned_; }
  const MemberIdentity& identity() const { return identity_; }
  const GroupOptions& options() const { return options_; }
  GroupCoordinator& coordinator() { return coordinator_; }

 protected:
  GroupMember(Cluster& cluster, GroupOptions options);

  virtual io::Task<GroupChange> take_step() = 0;

  void step_after(Duration pause);
  GroupChange fail(GroupError error);
  GroupChange lose_all();
  GroupChange own(GroupPartitions partitions);

  Cluster* cluster_;
  GroupOptions options_;
  GroupCoordinator coordinator_;
  MemberIdentity identity_;
  GroupPartitions owned_;
  bool resubscribed_ = false;  // take_step() clears it

 private:
  Instant next_step_;
};

// The first step() joins.
std::unique_ptr<GroupMember> make_group_member(Cluster& cluster, GroupOptions options);

}  // namespace highwater::client
