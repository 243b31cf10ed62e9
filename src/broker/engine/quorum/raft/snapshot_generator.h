// Writes snapshots of the committed metadata, and deletes old snapshots and segments. Appends continue meanwhile,
// because an image is immutable. Used on core 0. Kafka: SnapshotGenerator, RaftMetadataLogCleanerManager.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/engine/quorum/metadata_log/image_distributor.h"
#include "broker/engine/quorum/metadata_log/metadata_log.h"
#include "broker/engine/quorum/raft/quorum_status.h"
#include "broker/engine/quorum/raft/raft_driver.h"
#include "common/machines/metadata/snapshot_rules.h"

namespace highwater::engine {

class SnapshotGenerator {
 public:
  struct Deps {
    io::Reactor& reactor;
    const QuorumStatus& status;
    MetadataLog& metadata_log;
    const ImageDistributor& images;
    const RaftDriver& driver;
    Logger log;
  };
  SnapshotGenerator(Deps deps, const metadata::SnapshotLimits& limits);

  // Counts bytes of the log towards the next snapshot.
  void add_bytes(std::uint64_t bytes) { schedule_.add(bytes); }
  void snapshot_if_due();
  // Writes a snapshot now, so that nobody needs the damaged file that `why` names. At most once in ten seconds.
  void replace_damaged(const std::string& why);
  void start_cleaner() { timer_.spawn(run_cleaner()); }
  // Completes when nothing is being written or deleted. One waiter.
  io::Future<io::Done> drained() { return work_.drained(); }

 private:
  void begin_snapshot(std::string_view why);
  io::Task<void> write_snapshot(metadata::ImageHandle image);
  io::Task<void> run_cleaner();
  io::Task<void> clean();

  io::Reactor& reactor_;
  const QuorumStatus& status_;
  MetadataLog& metadata_log_;
  const ImageDistributor& images_;
  const RaftDriver& driver_;
  Logger log_;
  metadata::SnapshotLimits limits_;
  metadata::SnapshotSchedule schedule_;
  bool writing_snapshot_ = false;
  Instant next_replacement_;
  // Last, so that the coroutines are destroyed before the members they use.
  io::TaskGroup work_;
  io::TaskGroup timer_;
};

}  // namespace highwater::engine
