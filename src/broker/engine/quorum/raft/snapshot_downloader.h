// Copies a snapshot from the leader with FetchSnapshot requests. Used on core 0.
#pragma once

#include "broker/engine/quorum/metadata_log/metadata_log.h"
#include "broker/engine/quorum/raft/controller_link.h"
#include "broker/engine/quorum/raft/quorum_status.h"
#include "broker/engine/quorum/raft/raft_driver.h"
#include "broker/engine/quorum/raft/raft_options.h"

namespace highwater::engine {

class SnapshotDownloader {
 public:
  SnapshotDownloader(io::FileSystem& files, const RaftOptions& options, const QuorumStatus& status,
                     SnapshotFiles& snapshots, ControllerLink& link, const RaftDriver& driver)
      : files_(files), options_(options), status_(status), snapshots_(snapshots), link_(link), driver_(driver) {}

  // On success the snapshot is durable and listed in `snapshots`, but not validated. A failure leaves no partial file.
  io::Task<Result<void>> download(SnapshotId id);

 private:
  io::Task<Result<void>> copy_snapshot(SnapshotId id, io::File& part);

  io::FileSystem& files_;
  const RaftOptions& options_;
  const QuorumStatus& status_;
  SnapshotFiles& snapshots_;
  ControllerLink& link_;
  const RaftDriver& driver_;
};

}  // namespace highwater::engine
