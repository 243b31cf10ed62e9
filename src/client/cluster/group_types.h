// Value types about groups and their offsets that the producer, the consumer and the admin client share.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/uuid.h"

namespace highwater::client {

struct GroupPartition {
  std::string topic;
  std::int32_t index = 0;

  auto operator<=>(const GroupPartition&) const = default;
  std::string text() const { return topic + "-" + std::to_string(index); }
};
using GroupPartitions = std::set<GroupPartition>;

// The current identity of a group member. The id is empty for a client outside the group.
struct MemberIdentity {
  std::string member_id;
  std::int32_t generation = -1;  // of classic groups; of others the member's epoch
  std::optional<std::string> instance_id;
};

struct OffsetToCommit {
  Offset offset = no_offset;  // of the record to read next
  std::string metadata;
  Epoch leader_epoch = no_epoch;  // of the last record consumed (KIP-320)
  Uuid topic_id = {};             // of the topic that the offset refers to; zero: whichever has the name
};

}  // namespace highwater::client
