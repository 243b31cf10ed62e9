// Slows a compaction pass down while appends wait for its disk, but less the further the log has outgrown its
// compaction. See docs/dev/decisions/0025-a-scheduler-for-each-disk.md.
#pragma once

#include <cstdint>

#include "broker/engine/log/storage/disk/disk_activity.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class CompactionPacer {
 public:
  CompactionPacer(io::Reactor& reactor, const DiskActivity& disk)
      : reactor_(reactor), disk_(disk), resumed_at_(reactor.now()), progress_(disk.progress) {}

  // Before a segment is read: later, read-ahead makes all of it appear cached. `file` may be null.
  void begin_reading(io::File* file, std::uint64_t size);
  void note_read(std::uint64_t bytes) { device_bytes_ += static_cast<double>(bytes) * uncached_share_; }
  void note_written(std::uint64_t bytes) { device_bytes_ += static_cast<double>(bytes); }
  // Whether the disk serves appends quickly, so that they would notice a large write.
  bool prefers_small_writes() const;
  // `urgency` is from log::compaction_urgency().
  io::Task<void> pause(double urgency);

 private:
  bool has_backlog() const;

  io::Reactor& reactor_;
  const DiskActivity& disk_;
  Instant resumed_at_;
  std::uint64_t progress_;  // of the disk, at the last pause
  Instant appends_seen_until_;
  double uncached_share_ = 1;
  double device_bytes_ = 0;  // since the last pause
};

}  // namespace highwater::engine
