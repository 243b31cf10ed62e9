// Reads and writes a group's committed offsets (OffsetFetch, OffsetCommit). Each call makes one attempt; the caller
// classifies errors and retries. Runs on the cluster's reactor; the cluster must outlive it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "client/cluster/coordinator.h"
#include "client/consumer/group_assignment.h"

namespace highwater::client {

struct CommittedOffset {
  Offset offset = no_offset;  // no_offset: never committed
  std::string metadata;
  Epoch leader_epoch = no_epoch;
};
// A partition has either an error or an offset, so that an error cannot be mistaken for "never committed".
using CommittedOffsets = std::map<GroupPartition, ClientResult<CommittedOffset>>;
using OffsetsToCommit = std::map<GroupPartition, OffsetToCommit>;
using TopicIds = std::map<std::string, Uuid>;

// With `required`, a partition whose offset is pending in an open transaction fails with UNSTABLE_OFFSET_COMMIT.
enum class Stability : std::uint8_t { required, any };

class GroupCoordinator final : public Coordinator {
 public:
  GroupCoordinator(Cluster& cluster, std::string group)
      : Coordinator(cluster, CoordinatedKey::group, std::move(group)) {}

  const std::string& group() const { return key(); }

  // Returns a code for each partition. An offset whose topic id is not the current one fails as an unknown topic.
  // Before OffsetCommit v10 that takes a metadata request, and a topic recreated just after it goes unnoticed.
  io::Task<ClientResult<std::map<GroupPartition, api::ErrorCode>>> commit(MemberIdentity who, OffsetsToCommit offsets);
  // Returns an entry for each partition. Without `partitions`: all that have a committed offset.
  io::Task<ClientResult<CommittedOffsets>> committed(MemberIdentity who, std::optional<GroupPartitions> partitions,
                                                     Stability stability = Stability::required);
  // The same for these very topics, if the coordinator has OffsetFetch v10 and no id is zero.
  io::Task<ClientResult<CommittedOffsets>> committed_by_id(GroupPartitions partitions, TopicIds ids);

 private:
  io::Task<ClientResult<CommittedOffsets>> fetch(MemberIdentity who, std::optional<GroupPartitions> partitions,
                                                 Stability stability, TopicIds ids);
};

// Whether a commit that ended with this code was written.
Certainty certainty_of_commit(api::ErrorCode code);

}  // namespace highwater::client
