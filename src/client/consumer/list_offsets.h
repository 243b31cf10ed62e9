// Looks up offsets by timestamp (ListOffsets): one request per leader, all leaders in parallel, one result per
// partition. Makes one attempt with the leaders that the cluster knows; the caller refreshes metadata and retries.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/cluster/cluster.h"
#include "client/cluster/group_types.h"

namespace highwater::client {

enum class Isolation : std::int8_t { read_uncommitted = 0, read_committed = 1 };

inline constexpr std::int64_t latest_timestamp = -1;
inline constexpr std::int64_t earliest_timestamp = -2;

// no_offset if no record is as recent as the timestamp.
using ListedOffsets = std::map<GroupPartition, ClientResult<Offset>>;

// `timestamp` may be one of the special values -1 to -6. A partition without a leader fails at once.
io::Task<ListedOffsets> list_offsets(Cluster& cluster, GroupPartitions partitions, std::int64_t timestamp,
                                     Isolation isolation);

// Why the metadata names no leader: the topic's error, UNKNOWN_TOPIC_OR_PARTITION or LEADER_NOT_AVAILABLE.
api::ErrorCode missing_leader_error(const Cluster& cluster, const GroupPartition& partition);
std::vector<std::string> topics_of(const GroupPartitions& partitions);

}  // namespace highwater::client
