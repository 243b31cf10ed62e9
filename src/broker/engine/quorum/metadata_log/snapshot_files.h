// Lists, creates and deletes the snapshot files of the metadata log. A snapshot is written as `<id>.checkpoint.part`,
// fsynced and renamed, and then the directory is fsynced, so a power cut leaves a complete file or none. A deleted one
// is renamed to `<id>.checkpoint.deleted` and removed a minute later, as in Kafka. Used on core 0. Kafka: KafkaRaftLog,
// Snapshots, FileRawSnapshotWriter.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/quorum/metadata_log/snapshot_file.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/result.h"
#include "common/io/reactor.h"
#include "common/io/task.h"
#include "common/machines/metadata/image.h"
#include "common/machines/metadata/snapshot_rules.h"

namespace highwater::engine {

struct SnapshotOnDisk {
  SnapshotId id;
  metadata::SnapshotFacts facts;
};

class SnapshotFiles {
 public:
  // `directory` is that of the log. The reactor outlives this.
  SnapshotFiles(io::Reactor& reactor, std::string directory, Logger log);

  // Scans the directory without changing it. A missing directory counts as empty.
  io::Task<Result<void>> open();
  // The directory was moved away with all its files.
  void clear() {
    all_.clear();
    leftovers_.clear();
  }
  // Removes `.part` and `.deleted` files, and snapshots that end below the log start.
  io::Task<void> remove_leftovers(Offset log_start);

  // Ascending.
  const std::vector<SnapshotOnDisk>& all() const { return all_; }
  std::vector<metadata::SnapshotFacts> facts() const;
  std::optional<SnapshotId> newest() const;
  std::string path(const SnapshotId& id) const;
  std::string damage_message(const SnapshotId& id, const std::string& why) const;

  // A snapshot of another node is written to part_path() first; adopt() makes it one of all().
  std::string part_path(const SnapshotId& id) const;
  io::Task<Result<void>> adopt(SnapshotId id, io::File& part);
  io::Task<void> remove_part(SnapshotId id);

  // Writes the image in slices; returns its size when it is durable. One at a time.
  struct Content {
    SnapshotId id;
    metadata::ImageHandle image;
    std::optional<SnapshotVoters> voters;
  };
  io::Task<Result<std::uint64_t>> write(Content content);
  // Cancels the write in progress, which then fails and removes its file.
  void give_up() { given_up_ = true; }

  // How long a deleted snapshot stays under another name, for those who still read it.
  void set_deletion_delay(Duration delay) { deletion_delay_ = delay; }
  // Deletes all snapshots older than `id`. The log start must have been advanced to it.
  io::Task<void> forget_before(SnapshotId id);
  // Deletes one snapshot.
  io::Task<void> forget(SnapshotId id);

 private:
  io::Task<io::IoStatus> write_part(const Content& content, std::string part);
  io::Task<io::IoStatus> fill(io::File& file, const Content& content);
  io::Task<void> learn(SnapshotId id);
  void keep(SnapshotOnDisk found);
  io::Task<void> rename_and_remove(std::vector<SnapshotId> old);
  io::Task<void> remove(std::vector<std::string> files);
  io::Task<void> remove_later(std::vector<std::string> files);

  io::Reactor& reactor_;
  std::string directory_;
  Logger log_;
  std::vector<SnapshotOnDisk> all_;
  std::vector<std::string> leftovers_;
  Duration deletion_delay_ = Duration::from_ms(60'000);
  bool given_up_ = false;
  std::uint64_t written_bytes_ = 0;
  io::TaskGroup tasks_;  // last, so that the coroutines are destroyed before the members they use
};

}  // namespace highwater::engine
