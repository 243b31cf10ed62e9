// What the coordinator of a group keeps for it: how far the group has read. On the cluster's reactor; the cluster must
// outlive it. Each question is asked once: the caller decides about the next time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cluster/coordinator.h"
#include "client/consumer/group_assignment.h"

namespace highwater::client {

struct CommittedOffset {
  Offset offset = no_offset;  // none was committed
  std::string metadata;
  api::ErrorCode code = api::ErrorCode::none;
};

class GroupCoordinator final : public Coordinator {
 public:
  GroupCoordinator(Cluster& cluster, std::string group)
      : Coordinator(cluster, CoordinatedKey::group, std::move(group)) {}

  const std::string& group() const { return key(); }

  // The code of each partition.
  io::Task<ClientResult<std::map<GroupPartition, api::ErrorCode>>> commit(
      MemberIdentity who, std::map<GroupPartition, OffsetToCommit> offsets);
  // Has an entry for each partition, or an error for all.
  io::Task<ClientResult<std::map<GroupPartition, CommittedOffset>>> committed(MemberIdentity who,
                                                                              GroupPartitions partitions);
};

// What the answer to a commit says about it: written, certainly not, or nobody knows.
Certainty certainty_of_commit(api::ErrorCode code);

}  // namespace highwater::client
