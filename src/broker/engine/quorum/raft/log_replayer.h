// Applies records of the local metadata log to the MetadataLoader, which it owns. A follower replays only committed
// records. A new leader replays its whole log, and the controller then feeds the loader directly. Used on core 0.
#pragma once

#include <memory>
#include <vector>

#include "broker/engine/quorum/metadata_log/metadata_log.h"
#include "broker/engine/quorum/raft/quorum_status.h"
#include "broker/engine/quorum/raft/raft_driver.h"
#include "common/machines/metadata/loader.h"

namespace highwater::engine {

class LogReplayer {
 public:
  LogReplayer(const RaftOptions& options, QuorumStatus& status, MetadataLog& metadata_log, RaftDriver& driver);

  metadata::MetadataLoader& loader() { return *loader_; }
  // For background work, which may still use the loader after reset() has replaced it.
  const std::shared_ptr<metadata::MetadataLoader>& shared_loader() { return loader_; }
  // Replaces the loader with one that starts from `image`.
  void reset(metadata::ImageHandle image);

  // The next offset to replay. Not maintained while this node is the active controller.
  Offset position() const { return position_; }
  void seek(Offset position) { position_ = position; }
  // A record that cannot be applied also fails the quorum.
  io::Task<Result<void>> replay_up_to(Offset upper);
  bool is_replaying() const { return is_replaying_; }
  // Applies fetched batches that begin at position() and are not in the log, as far as they lie below `upper`.
  Result<void> apply_fetched(ByteView batches, Offset upper);
  // Applies whole batches and appends their voter changes to `voters`. Does not move position().
  Result<void> apply(ByteView batches, std::vector<raft::VotersFound>& voters);

  // Fails if the loaded metadata has a feature level that this release does not support.
  Result<void> check_features() const;

 private:
  io::Task<Result<void>> read_and_apply(Offset upper);
  Result<void> apply_or_fail(ByteView batches);

  const RaftOptions& options_;
  QuorumStatus& status_;
  MetadataLog& metadata_log_;
  RaftDriver& driver_;
  std::shared_ptr<metadata::MetadataLoader> loader_;
  Offset position_ = 0;
  bool is_replaying_ = false;
};

}  // namespace highwater::engine
