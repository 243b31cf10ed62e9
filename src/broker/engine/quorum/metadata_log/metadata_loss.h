// Gives up what a controller's metadata log has lost. The directory is set aside, and a new one holds the sound part as
// a snapshot that ends beyond the lost offsets. The other voters therefore elect this one, and all nodes fetch that
// snapshot. The node must be stopped. docs/dev/formats/metadata-log.md, "Accepting a loss".
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/quorum/metadata_log/snapshot_file.h"
#include "broker/engine/quorum/metadata_log/sound_prefix.h"
#include "broker/engine/quorum/metadata_log/voter_checkpoint.h"

namespace highwater::engine {

class MetadataLoss {
 public:
  struct Options {
    std::string parent_directory;  // metadata.log.dir
    std::string cluster_id;
    Uuid directory_id;
    bool has_static_peers = false;          // in controller.quorum.voters
    std::optional<std::string> other_copy;  // of `__cluster_metadata-0`, to consider as well
  };
  enum class Finding : std::uint8_t {
    sound,
    repairable,  // damaged, and the node has peers but has not tried to copy their log
    lost,
  };
  MetadataLoss(io::Reactor& reactor, Options options);

  // Reads the log and the copies that were set aside. Changes nothing.
  io::Task<Result<Finding>> examine();
  // Valid after examine(): the copy whose sound part reaches furthest, and how far the log is known to have reached.
  const SoundMetadata& best() const { return best_; }
  Offset former_end() const { return former_.offset; }

  struct Accepted {
    Offset next_offset = 0;
    std::string kept_in;  // where the files of best() are now
  };
  // After Finding::lost. It can be repeated after a failure or a crash.
  io::Task<Result<Accepted>> accept();
  // After examine(), for the only voter's log as a backup had it. Epochs and producer ids rise as in accept(), but the
  // offsets do not, so that a broker with later metadata still notices the loss.
  io::Task<Result<Accepted>> accept_older_copy();

 private:
  io::Task<Result<void>> read_other_copies();
  void consider(SoundMetadata copy);
  // `gap` is the most records that may be lost.
  io::Task<Result<Accepted>> replace_directory(Offset end_offset, Offset gap);
  io::Task<Result<void>> write_directory(std::string path, SnapshotId id, Offset gap);
  std::string retired_path(Retired as);

  io::Reactor& reactor_;
  Options options_;
  std::string directory_;
  VoterCheckpoint checkpoint_;
  SoundMetadata best_;
  raft::LogEnd former_;  // the highest offset and the highest epoch
};

}  // namespace highwater::engine
