// A member of a group of consumers, whichever of Kafka's two protocols it speaks. Its owner reads and commits, and
// calls step() whenever next_step() has come: from the loop that polls for records, as Kafka's consumers do.
//
//   while (running) {
//     if (reactor.now() >= member->next_step()) {
//       GroupChange change = co_await member->step();
//       ... stop reading what is revoked, and commit it; forget what is lost; begin to read what is added ...
//     }
//     ... poll the partitions of member->owned(), commit now and then ...
//   }
//   co_await member->leave();
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/consumer/group_coordinator.h"

namespace highwater::client {

struct GroupOptions {
  std::string group;
  std::vector<std::string> topics;
  std::optional<std::string> instance_id;  // makes a static member, which may come back without a rebalance
  Duration session_timeout = Duration::from_seconds(45);    // of the classic protocol; brokers set the other one's
  Duration heartbeat_interval = Duration::from_seconds(3);  // the same
  Duration rebalance_timeout = Duration::from_seconds(300);
  Duration backoff = Duration::from_ms(100);
  Duration metadata_age_max = Duration::from_seconds(300);  // how often a classic leader looks for new partitions
  std::string rack;                                         // where this member is; only coordinators that assign ask
  enum class Protocol : std::uint8_t {
    range,        // classic; everybody gives up everything in each rebalance
    cooperative,  // classic; only what changes hands is given up (KIP-429)
    consumer      // the coordinator assigns (KIP-848)
  } protocol = Protocol::range;
};

// What one step() changed.
struct GroupChange {
  GroupPartitions added;
  GroupPartitions revoked;  // ours until the next step() begins: time to commit what was read of them
  GroupPartitions lost;     // somebody else may have them already: commits would be refused
  // The member has to join again, and keeps what it owns if it does so before the group stops waiting for it.
  bool joins_anew = false;
  // What went wrong. The next step tries again, which only helps when is_passing().
  std::optional<ClientError> trouble;
};

class GroupMember {
 public:
  virtual ~GroupMember() = default;
  GroupMember(const GroupMember&) = delete;
  GroupMember& operator=(const GroupMember&) = delete;

  // One exchange with the coordinator, or a join with all that belongs to it, which may take a rebalance timeout.
  io::Task<GroupChange> step();
  Instant next_step() const { return next_step_; }
  // Between two steps whose owner is busy with what the first one changed: the coordinator hears that we are there.
  virtual io::Task<void> keep_alive() = 0;
  // Says goodbye, so that others need not wait for the session's end. A static member's place is kept.
  virtual io::Task<ClientResult<void>> leave() = 0;

  const GroupPartitions& owned() const { return owned_; }
  const MemberIdentity& identity() const { return identity_; }
  const GroupOptions& options() const { return options_; }
  GroupCoordinator& coordinator() { return coordinator_; }

  io::Task<ClientResult<std::map<GroupPartition, api::ErrorCode>>> commit(
      std::map<GroupPartition, OffsetToCommit> offsets);
  io::Task<ClientResult<CommittedOffsets>> committed(GroupPartitions partitions);

 protected:
  GroupMember(Cluster& cluster, GroupOptions options);

  virtual io::Task<GroupChange> take_step() = 0;
  // Whom offsets are fetched for: only coordinators that assign want to know it.
  virtual MemberIdentity reader() const = 0;

  void again_after(Duration pause);
  GroupChange trouble(const ClientError& error);
  // Nothing is ours any more.
  GroupChange lose_all();
  GroupChange own(GroupPartitions partitions);

  Cluster* cluster_;
  GroupOptions options_;
  GroupCoordinator coordinator_;
  MemberIdentity identity_;
  GroupPartitions owned_;

 private:
  Instant next_step_;
};

// The member has not joined yet: the first step() does that.
std::unique_ptr<GroupMember> make_group_member(Cluster& cluster, GroupOptions options);

}  // namespace highwater::client
