// Reads the offsets of groups on one cluster, and commits them on the other. All calls block.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "mirror/clusters/clusters.h"
#include "mirror/clusters/filters.h"

namespace highwater::connect::mirroring {

struct GroupOffset {
  std::int64_t offset = 0;
  std::string metadata;

  bool operator==(const GroupOffset&) const = default;
};
using GroupOffsets = std::map<kafka::Partition, GroupOffset>;

// The groups that commit offsets: those of consumers and of Kafka Streams, and those without members.
kafka::Result<std::vector<std::string>> find_groups(kafka::Admin& admin, const NameFilter& filter);

// Without negative offsets, and without those that an open transaction has sent.
kafka::Result<GroupOffsets> read_group_offsets(kafka::Admin& admin, const std::string& group);

enum class GroupOutcome : std::uint8_t { committed, unchanged, has_members };

// Commits with their metadata, and without a leader epoch. The topics must exist.
kafka::Result<GroupOutcome> commit_group_offsets(kafka::Admin& admin, const std::string& group,
                                                 const GroupOffsets& offsets);
// The same for those offsets that are above the group's own.
kafka::Result<GroupOutcome> advance_group(kafka::Admin& admin, const std::string& group, GroupOffsets offsets);

}  // namespace highwater::connect::mirroring
