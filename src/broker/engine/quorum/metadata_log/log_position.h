// Checks whether a follower's log is a prefix of the leader's. Kafka: RaftLog.validateOffsetAndEpoch.
#pragma once

#include <cstdint>
#include <span>

#include "broker/engine/quorum/metadata_log/snapshot_files.h"
#include "broker/machines/log/epochs.h"
#include "common/foundation/base/ids.h"

namespace highwater::engine {

// The leader's log.
struct LogExtent {
  Offset start = 0;
  Offset end = 0;
  const log::EpochCache& epochs;
  std::span<const SnapshotOnDisk> snapshots;  // ascending
};

struct FollowerPlace {
  enum class Kind : std::uint8_t {
    valid,     // the follower continues from there
    diverges,  // it must truncate to `offset`, the end of `epoch`
    too_old,   // it must fetch the snapshot that ends there
  };
  Kind kind = Kind::valid;
  Offset offset = 0;
  Epoch epoch = 0;

  bool operator==(const FollowerPlace&) const = default;
};

// The follower's log ends at `offset`; `epoch` is that of its last record, 0 of an empty one.
FollowerPlace place_of(Offset offset, Epoch epoch, const LogExtent& log);

}  // namespace highwater::engine
