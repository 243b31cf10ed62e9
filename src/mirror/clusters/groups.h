// Reads the offsets of groups on one cluster, and commits them on the other. All calls block.
#pragma once

#include <cstdint>
#include <map>
#include <set>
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

inline bool is_share_group(const kafka::GroupName& group) { return group.protocol == "share"; }
// Other groups, such as those of Connect's workers, only coordinate their members.
bool has_offsets(const kafka::GroupName& group);

// Only the partitions that have a start offset.
using ShareOffsets = std::map<kafka::Partition, kafka::ShareOffset>;
kafka::Result<ShareOffsets> read_share_offsets(kafka::Admin& admin, const std::string& group);
// Where a share group goes on. Its start offset trails its acknowledgements, so without a lag that is the partition's
// end (KIP-1226). `earlier_ends` were read before the offsets.
GroupOffsets share_positions(const ShareOffsets& offsets, const kafka::Offsets& earlier_ends);

// Says how many records a copy of the group gets again, because they are acknowledged above its start offsets. Empty if
// there are none.
std::string describe_share_repeats(const ShareOffsets& offsets, const kafka::Offsets& ends);

// These take a group of any kind that has offsets. A share group loses all offsets of the partitions' topics.
// On the source: an offset below which all is done.
kafka::Result<GroupOffsets> read_positions(kafka::Admin& admin, const kafka::GroupName& group,
                                           const kafka::Offsets& earlier_ends);
// On the target: how far it has come. For a share group, that includes what it has acknowledged above its start offset.
kafka::Result<GroupOffsets> read_positions(kafka::Admin& admin, const kafka::GroupName& group);
kafka::Result<GroupOutcome> commit_positions(kafka::Admin& admin, const kafka::GroupName& group,
                                             const GroupOffsets& offsets);
kafka::Result<GroupOutcome> remove_positions(kafka::Admin& admin, const kafka::GroupName& group,
                                             const kafka::Partitions& partitions);

// Of those groups that have members, and that the user may describe.
using GroupMembers = std::map<std::string, std::vector<kafka::MemberFacts>>;
kafka::Result<GroupMembers> find_members(kafka::Admin& admin, const std::vector<kafka::GroupName>& groups);

// The groups that may have settings (KIP-848), also those that do not exist yet. If the cluster does not list them,
// those of `groups` whose protocol has any.
kafka::Result<std::set<std::string>> find_groups_with_settings(kafka::Admin& admin,
                                                               const std::vector<kafka::GroupName>& groups);
// Without defaults.
kafka::Results<std::string, kafka::Config> read_group_settings(kafka::Admin& admin,
                                                               const std::set<std::string>& groups);

}  // namespace highwater::connect::mirroring
