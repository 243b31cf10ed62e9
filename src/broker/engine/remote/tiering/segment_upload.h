// The record and the objects of a closed segment that is uploaded.
#pragma once

#include <cstdint>
#include <utility>

#include "broker/engine/remote/storage/remote_storage.h"
#include "broker/machines/tiering/remote_segment.h"
#include "broker/recovery/integrity/upload_source.h"

namespace highwater::engine {

inline tiering::RemoteSegment segment_of(const UploadSource& source) {
  tiering::RemoteSegment segment;
  segment.base_offset = source.span.base;
  segment.last_offset = source.span.end - 1;
  segment.max_timestamp_ms = source.max_timestamp_ms;
  segment.size_bytes = static_cast<std::int32_t>(source.span.size_bytes);
  segment.is_txn_index_empty = !source.transaction_index.has_value();
  segment.epochs = source.epochs;
  return segment;
}

inline SegmentUpload objects_of(RemoteSegmentKey key, const UploadSource& source) {
  SegmentUpload upload{std::move(key),           source.span.end - 1,  source.log.get(),
                       source.span.size_bytes,   source.offset_index,  source.time_index,
                       source.producer_snapshot, source.leader_epochs, source.transaction_index};
  upload.max_timestamp_ms = source.max_timestamp_ms;
  for (const log::EpochEntry& entry : source.epochs) upload.epochs.emplace_back(entry.epoch, entry.start_offset);
  return upload;
}

}  // namespace highwater::engine
