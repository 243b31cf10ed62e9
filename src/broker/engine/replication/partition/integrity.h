// What is known about the soundness of one replica's files. Readers and the cleaner consult it;
// engine/replication/repair maintains it. It lasts as long as the log is open; the damaged segments are
// also noted in its directory's manifest.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "common/foundation/base/ids.h"

namespace highwater::engine {

// The replica id of a Fetch that asks a log which failed to open for its sound batches. To Apache Kafka it is a
// consumer.
inline constexpr NodeId repairing_replica = -2;

struct Integrity {
  enum class Damage : std::uint8_t { under_repair, no_good_copy };
  // By the base offset of the segment.
  std::map<Offset, Damage> damaged;
  std::vector<Offset> noted;  // those in the manifest
  // The log was refused as damaged when it was opened.
  bool failed_to_open = false;
  // Several segments are being replaced by those of a peer. A mixture of old and new ones must not be read.
  bool is_being_replaced = false;
  // For each follower, the offset of its last fetch if that was served without a check.
  std::map<NodeId, Offset> sent_unchecked;
  // Tells this Partition from a later one of the same id. Assigned on first use by engine/replication/repair.
  std::uint64_t generation = 0;
};

// Receives reports of possible damage on one core.
class DamageListener {
 public:
  virtual ~DamageListener() = default;
  // `segment` is a base offset, or no_offset for a log that failed to open.
  virtual void on_suspect(const TopicPartition& partition, Offset segment) = 0;
};

}  // namespace highwater::engine
