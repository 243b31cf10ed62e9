// Brings a log's producer table to a given end: the newest good snapshot at or below it, then the batches behind that.
// Snapshots above the end describe a log that no longer exists and are to be removed, once it is known that the log is
// not damaged. Kafka: UnifiedLog.rebuildProducerState.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/log/storage/segments/segment.h"
#include "broker/machines/log/admission.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

inline constexpr std::size_t txn_index_bytes_max = std::size_t{256} << 20;

class ProducerRebuild {
 public:
  struct Deps {
    io::Reactor& reactor;
    OpenFiles& files;
    const Logger& logger;
    const std::vector<io::DirectoryEntry>* folder = nullptr;  // a listing with all snapshots; saves making one
  };
  ProducerRebuild(Deps deps, std::string directory, std::int64_t expiration_ms)
      : deps_(deps), directory_(std::move(directory)), expiration_ms_(expiration_ms) {}

  // Only the producers of `admission` change, no file does. Batches below its log start do not count.
  io::Task<io::IoStatus> run(log::Admission& admission, const std::vector<std::unique_ptr<Segment>>& segments,
                             Offset end);
  // The snapshots that run() found to be of no use.
  io::Task<io::IoStatus> remove_useless();
  // run() has found no snapshot, although the log starts below its first segment (tiered_log.h).
  bool lacks_remote_producers() const { return lacks_remote_producers_; }
  // Of the snapshot that run() has used, or no_offset.
  Offset snapshot_offset() const { return snapshot_offset_; }

 private:
  io::Task<io::IoStatus> load_newest(log::Admission& admission, const std::vector<std::unique_ptr<Segment>>& segments,
                                     Offset end);
  void leave_out_strays(std::vector<Offset>& snapshots, const std::vector<std::unique_ptr<Segment>>& segments);
  io::Task<io::IoStatus> replay(log::Admission& admission, Segment& segment, Offset end);

  Deps deps_;
  std::string directory_;
  std::int64_t expiration_ms_;
  std::vector<std::string> useless_;  // paths
  bool lacks_remote_producers_ = false;
  Offset snapshot_offset_ = no_offset;
};

}  // namespace highwater::engine
