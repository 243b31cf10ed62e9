// Blocking lookups of log offsets.
#pragma once

#include <cstdint>
#include <map>

#include "toolkit/queries/catalog.h"

namespace highwater::tools {

// Times that mean a place in the log. Kafka: ListOffsetsRequest.
enum class OffsetTime : std::int64_t {
  latest = -1,
  earliest = -2,
  max_timestamp = -3,
  earliest_local = -4,
  latest_tiered = -5,
  earliest_pending_upload = -6
};

// For each partition the first offset that is not older than the time, no_offset if there is none, or an error. A
// partition without a leader fails at once. The whole call fails only if no leader is reachable.
using FoundOffsets = std::map<PartitionName, Outcome<Offset>>;
Outcome<FoundOffsets> ask_offsets(Session& session, const PartitionNames& partitions, std::int64_t time);

// Waits for leaders, and fails if any partition fails.
using Offsets = std::map<PartitionName, Offset>;
Outcome<Offsets> ask_all_offsets(Session& session, const PartitionNames& partitions, std::int64_t time);
inline Outcome<Offsets> ask_all_offsets(Session& session, const PartitionNames& partitions, OffsetTime time) {
  return ask_all_offsets(session, partitions, static_cast<std::int64_t>(time));
}

// The offsets that can be read now. Names the other partitions on stderr, one line for each cause.
Outcome<Offsets> available_offsets(Session& session, const PartitionNames& partitions, OffsetTime time);

}  // namespace highwater::tools
