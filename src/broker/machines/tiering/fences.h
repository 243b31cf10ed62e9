// A fence lowers the Standing of the segments that it names. It is written to `__remote_log_metadata` as a segment
// without objects that is started and deleted in one batch, so Apache Kafka is not affected by it
// (docs/dev/formats/tiered-storage.md).
//
// A request may arrive at any time after its sender has given up. So the deletion of a segment that a replica could
// still come to rely on is recorded only after a fence for it has been read back. A fence that is late deletes nothing.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "broker/machines/tiering/metadata_records.h"
#include "broker/machines/tiering/remote_segment.h"
#include "common/foundation/base/uuid.h"

namespace highwater::tiering {

inline constexpr std::size_t fenced_segments_max = 512;

struct Fence {
  Standing standing = Standing::sound;
  std::vector<Uuid> segments;
  Offset deleted_end = 0;  // SegmentIndex::deleted_end() is at least this
};

// The three records that leave nothing of a segment without objects.
std::vector<SegmentChange> started_and_deleted(RemoteSegment record);
// The records to write in one batch, for 1 to fenced_segments_max segments.
std::vector<SegmentChange> fence_records(std::span<const RemoteSegment* const> segments, Standing standing);
// Stands for the records of deleted segments, once those are removed. `deleted_end` is above 0.
std::vector<SegmentChange> deleted_end_records(const Uuid& topic_id, Offset deleted_end);
// Nothing if the record describes a real segment.
std::optional<Fence> as_fence(const RemoteSegment& record);

}  // namespace highwater::tiering
