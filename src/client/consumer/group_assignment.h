// How members of a classic group share its partitions: what each member tells the leader, and what the leader assigns.
// Pure. Kafka: ConsumerProtocol, RangeAssignor, CooperativeStickyAssignor.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/cluster/group_types.h"
#include "foundation/wire/values.h"

namespace highwater::client {

// Those of `from` that are not in `without`.
GroupPartitions difference(const GroupPartitions& from, const GroupPartitions& without);

// What a member says of itself when it joins.
struct Subscription {
  std::vector<std::string> topics;
  GroupPartitions owned;
  std::int32_t generation = -1;  // in which it was given them
};

struct Subscriber {
  std::string member_id;
  std::optional<std::string> instance_id;
  Subscription subscription;
};

using PartitionCounts = std::map<std::string, std::int32_t>;     // by topic; one that is missing does not exist
using GroupAssignment = std::map<std::string, GroupPartitions>;  // by member id; every member has an entry

// Each subscriber gets a range of neighbouring partitions of every topic, in the order of instance ids and member ids.
GroupAssignment assign_ranges(const std::vector<Subscriber>& subscribers, const PartitionCounts& counts);
// Members keep what they own as far as the balance allows. A partition that changes hands is given to nobody yet: its
// owner hears of that, gives it up and joins again, and the next assignment has it (KIP-429).
GroupAssignment assign_cooperatively(const std::vector<Subscriber>& subscribers, const PartitionCounts& counts);

// The same as members send it. Nothing when the bytes are something else.
wire::Blob encode_subscription(const Subscription& subscription);
std::optional<Subscription> decode_subscription(ByteView bytes);
wire::Blob encode_assignment(const GroupPartitions& partitions);
std::optional<GroupPartitions> decode_assignment(ByteView bytes);

}  // namespace highwater::client
