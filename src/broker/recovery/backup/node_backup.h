// Copies the directories of a node, running or not, into a backup. It only reads the node's files: every acknowledged
// record is in a segment, if only in the page cache, so the journal is not needed.
//
// 1. All logs are copied, again and again, until little is left to do.
// 2. The moment of the backup is chosen, and the end of each log is read.
// 3. The logs that grew are extended, and cut at that moment (log_cut.h).
// 4. The metadata log is copied last, so that it knows every topic, leader epoch and producer id of the logs.
//
// If the node replaces a segment or moves a log in the way of steps 2 to 4, they are repeated.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/recovery/backup/log_backup.h"
#include "broker/recovery/backup/manifest.h"
#include "broker/recovery/backup/node_directories.h"
#include "broker/recovery/backup/root_files.h"
#include "common/foundation/base/result.h"

namespace highwater::node::backup {

class NodeBackup {
 public:
  NodeBackup(NodeDirectories source, std::string target, Copier& copier);

  // Returns the files that the target then has. They are not synced.
  Result<std::vector<StoredFile>> run();

 private:
  struct Key {
    std::size_t directory = 0;
    RootFiles::LogName log;

    auto operator<=>(const Key&) const = default;
  };
  using Ends = std::map<Key, LogPlace>;

  CopyResult<std::set<Key>> list_logs() const;
  CopyResult<void> refresh_logs();
  CopyResult<void> refresh_metadata();
  // Of the logs that grew.
  CopyResult<Ends> attempt();
  CopyResult<void> read_ends();
  CopyResult<void> copy_new_logs();
  CopyResult<Ends> choose_ends(WallTime moment) const;
  Result<std::vector<StoredFile>> finish(const Ends& ends);
  LogBackup& backup_of(const Key& key);
  CopyResult<void> forget(const Key& key);
  CopyResult<void> check_not_moving(const Key& key) const;
  std::string source_of(std::size_t directory, const RootFiles::LogName& log) const;
  std::string target_of(std::size_t directory) const;

  NodeDirectories source_;
  std::string target_;
  Copier& copier_;
  std::vector<RootFiles> roots_;
  std::map<Key, LogBackup> logs_;
  LogBackup metadata_;
};

}  // namespace highwater::node::backup
