// Kafka's `simple` assignor of share groups (KIP-932). With M members and P partitions, each partition goes to
// ceil(M / P) members, the members' counts differ by at most one, and members keep what they have where that allows.
// If subscriptions differ, these rules hold for each topic and its subscribers.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "broker/machines/group/partitions.h"

namespace highwater::group {

inline constexpr std::string_view share_assignor_name = "simple";

struct ShareSubscriber {
  std::vector<Uuid> topics;              // ascending; keys of `assignable`
  const Partitions* previous = nullptr;  // null: a new member
};

// Returns one entry for each member, in their order.
std::vector<Partitions> assign_shares(std::span<const ShareSubscriber> members, const Partitions& assignable);

}  // namespace highwater::group
