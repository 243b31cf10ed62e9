// What lies between an image and the content of a snapshot that takes its place. Records lead from one image to the
// next; where a node was too far behind, a snapshot comes in between, and what changed is found by looking at both.
// Partitions that stay keep their numbers, so that no partition changes its core
// (engine/replication/replica_manager/partition_owner.h). Kafka: MetadataDelta.finishSnapshot.
#pragma once

#include <cstdint>
#include <span>

#include "common/foundation/base/result.h"
#include "common/machines/metadata/delta.h"
#include "common/machines/metadata/records.h"

namespace highwater::metadata {

struct SnapshotReplay {
  std::span<const MetadataRecord> records;
  std::int16_t kraft_version = 0;
  const MetadataImage* earlier = nullptr;  // made of the snapshot's records before these, if it is read in pieces
};

// A delta on `base`, not finished yet: what records follow may be added. Reads both images whole. The failure names the
// record that contradicts the others.
Result<MetadataDelta> difference(const ImageHandle& base, const SnapshotReplay& snapshot);

}  // namespace highwater::metadata
