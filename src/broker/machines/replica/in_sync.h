// The in-sync set of a led partition: as the controller said it last, and the change that the controller was asked for.
//
//   settled ── propose() ─► asked ─┬─ accepted, or newer metadata ─► settled
//                                  ├─ refused: nothing was changed ─► settled, as before
//                                  └─ unclear ─► asked again after a pause; newer metadata ends it
//
// While a change is under way the watermark counts whoever is in the old set or in the new one: whichever of them the
// controller has, nothing is committed that one of its members lacks (KIP-497). Kafka: PartitionState.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/invariants.h"
#include "common/foundation/base/time.h"

namespace highwater::replica {

// The controller takes it only while the partition is at that epoch, and the brokers live the same lives.
struct InSyncWish {
  struct Member {
    NodeId node = no_node;
    BrokerEpoch broker_epoch = -1;  // -1: unknown to the leader, or the leader itself

    bool operator==(const Member&) const = default;
  };
  std::int32_t partition_epoch = -1;
  std::vector<Member> in_sync;

  bool operator==(const InSyncWish&) const = default;
};

struct InSyncAnswer {
  enum class Kind : std::uint8_t {
    accepted,  // `partition_epoch` and `in_sync` are the new state
    refused,   // the controller has the same partition epoch, and changed nothing
    unclear,   // anything else: it may have been changed
  };
  Kind kind = Kind::unclear;
  std::int32_t asked_epoch = -1;  // of the wish
  std::int32_t partition_epoch = -1;
  std::vector<NodeId> in_sync;
};

class InSync {
 public:
  InSync(std::int32_t partition_epoch, std::vector<NodeId> members)
      : partition_epoch_(partition_epoch), members_(std::move(members)) {}

  std::int32_t partition_epoch() const { return partition_epoch_; }
  const std::vector<NodeId>& members() const { return members_; }
  std::size_t size() const { return members_.size(); }
  bool has(NodeId node) const { return std::ranges::find(members_, node) != members_.end(); }
  // In the old set or in the one that was asked for.
  bool may_have(NodeId node) const { return has(node) || std::ranges::find(joining_, node) != joining_.end(); }
  std::size_t largest_size() const { return members_.size() + joining_.size(); }

  // A change may be proposed: none is under way, and none was refused a moment ago.
  bool may_propose(Instant now) const { return !wish_.has_value() && now >= refused_until_; }
  // Only when may_propose().
  const InSyncWish& propose(std::vector<InSyncWish::Member> in_sync);
  // Of metadata; false when it is older than what is known. What was asked for before is decided then.
  bool take(std::int32_t partition_epoch, const std::vector<NodeId>& members);
  // False when nothing changed.
  bool take(const InSyncAnswer& answer, Instant now);
  // The wish once more, when its fate is unclear and the pause is over.
  std::optional<InSyncWish> ask_again(Instant now);

  const std::vector<NodeId>& joining() const { return joining_; }
  Violation find_violation() const;

 private:
  void settle();

  std::int32_t partition_epoch_;
  std::vector<NodeId> members_;
  std::optional<InSyncWish> wish_;           // Invariant: it is for `partition_epoch_`.
  std::vector<NodeId> joining_;              // Invariant: exactly the nodes of `wish_` that are not in `members_`.
  Instant ask_again_at_ = Instant::never();  // Invariant: never, unless there is a wish.
  Instant refused_until_;
};

}  // namespace highwater::replica
