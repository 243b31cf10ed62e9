// A change outside the application after which a consumer cannot simply continue at its position.
#pragma once

#include <cstdint>
#include <string>

#include "client/cluster/group_types.h"
#include "client/consumer/fetched_records.h"

namespace highwater::client {

struct TopicEvent {
  // As in the public client.
  enum class Kind : std::uint8_t {
    deleted,
    recreated,
    partitions_added,
    offset_missing,
    records_removed,
    log_truncated,
  };
  Kind kind = Kind::deleted;
  GroupPartition partition;
  FetchPosition position = {};  // no_offset: there was none
  FetchPosition next = {};      // no_offset: reading does not continue by itself
  std::int32_t partition_count = 0;

  // Whether the topic has the partition, and a position in it is known.
  bool has_next() const { return next.offset != no_offset && partition.index < partition_count; }
};

// One sentence for people.
std::string describe(const TopicEvent& event);

}  // namespace highwater::client
