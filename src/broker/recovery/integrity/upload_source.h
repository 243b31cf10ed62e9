// Prepares closed segments for their upload. Every batch is checked, and the indexes are derived from the batches,
// because no checksum protects their files. One per core. Kafka: LogSegmentData.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "broker/engine/log/storage/files/open_files.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/machines/log/epochs.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/slice.h"
#include "common/io/file.h"
#include "common/io/task.h"

namespace highwater::engine {

// Independent of its log, which may be closed or moved meanwhile. If the segment is deleted, reads of `log` may come
// short. Only a truncation changes its bytes, so an upload counts if the replica still leads in the same epoch.
struct UploadSource {
  SegmentView::Span span;
  std::int64_t max_timestamp_ms = -1;   // the file's time if no record has one
  std::vector<log::EpochEntry> epochs;  // not empty; the first is at the base offset, or at a log start above it
  std::unique_ptr<io::File> log;
  // The content of Kafka's files.
  Slice offset_index;
  Slice time_index;
  Slice producer_snapshot;  // at span.end
  Slice leader_epochs;      // from the log start to span.end
  std::optional<Slice> transaction_index;
};

class UploadSources {
 public:
  UploadSources(io::Reactor& reactor, HostedPartitions& partitions)
      : reactor_(reactor), partitions_(partitions), files_(reactor, open_files_max) {}

  // Of LogStore::closed_segment_at(offset). Reads the segment in slices. Damage is reported for repair. After a
  // failure, try again later. The task may be destroyed at any point.
  io::Task<Result<UploadSource>> prepare(TopicPartition id, Offset offset);

 private:
  static constexpr std::size_t open_files_max = 8;

  io::Reactor& reactor_;
  HostedPartitions& partitions_;
  OpenFiles files_;
};

}  // namespace highwater::engine
