// Strategies by which the leader of a classic group assigns partitions. The built-in ones are pure and exchange the
// same data as their Java namesakes, so either kind of member can lead. Kafka: ConsumerPartitionAssignor.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/consumer/group_assignment.h"
#include "common/foundation/base/result.h"

namespace highwater::client {

using MemberAssignments = std::map<std::string, MemberAssignment>;  // by member id

class Assignor {
 public:
  virtual ~Assignor() = default;

  // The protocol name in JoinGroup.
  virtual std::string name() const = 0;
  // Whether members may keep their partitions during a rebalance (KIP-429).
  virtual bool is_cooperative() const { return false; }
  // Sent to the leader with the subscription. `previous.owned` is the last assignment, even if it was revoked since.
  virtual std::optional<std::string> user_data(const Subscription& /*previous*/) const { return std::nullopt; }
  // Runs on the leader. A member without an entry gets nothing.
  virtual Result<MemberAssignments> assign(const std::vector<Subscriber>& subscribers,
                                           const PartitionCounts& counts) const = 0;
  // Runs on every member when its assignment arrives.
  virtual void on_assignment(const MemberAssignment& /*assignment*/, std::int32_t /*generation*/) const {}
};
using Assignors = std::vector<std::shared_ptr<const Assignor>>;

// By protocol name (range, roundrobin, sticky, cooperative-sticky) or Java class name. Null for any other.
std::shared_ptr<const Assignor> find_assignor(std::string_view name);

// Runs an assignor, checks its result, and for a cooperative one withholds partitions that another member still owns:
// the owner revokes them and rejoins, and the next round assigns them. Every member has an entry.
Result<MemberAssignments> run_assignor(const Assignor& assignor, const std::vector<Subscriber>& subscribers,
                                       const PartitionCounts& counts);

}  // namespace highwater::client
