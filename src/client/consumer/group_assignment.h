// The "consumer" protocol of classic groups: what members send to the leader, and what it assigns to them. Pure.
// Kafka: ConsumerProtocol.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster/group_types.h"
#include "common/foundation/wire/values.h"

namespace highwater::client {

// Those of `from` that are not in `without`.
GroupPartitions difference(const GroupPartitions& from, const GroupPartitions& without);
// As "orders-0".
std::string to_text(const GroupPartition& partition);

struct Subscription {
  std::vector<std::string> topics;
  GroupPartitions owned;
  std::int32_t generation = -1;  // in which `owned` was assigned
  std::optional<std::string> user_data = {};
  std::string rack = {};
};

struct Subscriber {
  std::string member_id;
  std::optional<std::string> instance_id;
  Subscription subscription;
};

struct MemberAssignment {
  GroupPartitions partitions;
  std::optional<std::string> user_data = {};
};

using PartitionCounts = std::map<std::string, std::int32_t>;  // by topic

// For each subscribed topic in `counts`, ascending indexes into `subscribers`.
std::map<std::string, std::vector<std::size_t>> subscribers_by_topic(const std::vector<Subscriber>& subscribers,
                                                                     const PartitionCounts& counts);

// The wire forms. Decoding returns nothing for malformed bytes.
wire::Blob encode_subscription(const Subscription& subscription);
std::optional<Subscription> decode_subscription(ByteView bytes);
wire::Blob encode_assignment(const MemberAssignment& assignment);
std::optional<MemberAssignment> decode_member_assignment(ByteView bytes);
// Only the partitions.
std::optional<GroupPartitions> decode_assignment(ByteView bytes);

}  // namespace highwater::client
