// Creates, renames and deletes the <topic>-<index> folders of one core's logs, and keeps the list of unclaimed folders
// found at startup.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/log/dirs/found_logs.h"
#include "broker/engine/log/dirs/log_dir_health.h"
#include "broker/engine/log/dirs/log_dirs_proxy.h"
#include "broker/engine/log/storage/disk/disk_activity.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/files/leaving_files.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"
#include "common/io/wait_group.h"

namespace highwater::engine {

class LogFolders {
 public:
  using IsCancelled = std::function<bool()>;
  // The folder of each hosted replica by topic and index; empty while its directory is not chosen.
  using HostedPaths = std::map<std::pair<std::string_view, std::int32_t>, std::string_view>;

  LogFolders(io::Reactor& reactor, Logger logger, LogDirsProxy& log_dirs, LogDirHealth& health,
             LeavingFiles& leaving_files, DiskActivities& disks);

  // `partial`: the folder belongs to this partition but may be empty. `none`: it is absent or belongs to another topic.
  enum class Created : std::uint8_t { whole, partial, none };
  // Creates the folder of a new log, first waiting for an older topic to vacate the path. Failures are logged. With
  // `loss`, it replaces a log that was lost, and is marked as suspect.
  io::Task<Created> create(LogDirs::LogName name, Uuid topic_id, IsCancelled is_cancelled,
                           std::optional<std::string> loss);
  // Writes a folder's partition.metadata, creating the folder if necessary. Logs the error and returns false on
  // failure.
  io::Task<bool> write_folder(std::string folder, Uuid topic_id);
  // The same for its suspect marker.
  io::Task<bool> mark_suspect(std::string folder, std::string reason);
  // Removes the checkpoint entries of an older log of this name. Logs the error and returns false on failure.
  io::Task<bool> forget_older(LogDirs::LogName name);

  // Renames a folder to `-delete` or `-stray`. Returns the new path, or logs the error and returns nothing.
  io::Task<std::optional<std::string>> retire(std::string path, std::string topic, std::int32_t index, Retired as);
  // Renames the found logs that no replica has claimed to `-stray`. `pending` counts the background work.
  void retire_strays(const HostedPaths& paths, io::WaitGroup& pending);

  // Deletes a folder with its contents.
  io::Task<void> remove(std::string path);
  // Deletes it after `delay`, when its disk is full, or at shutdown.
  void remove_later(std::string path, Duration delay);
  // Runs all scheduled deletions now. These logs were never closed, so Kafka would recover them at its next start.
  io::Task<void> remove_scheduled();

  LogDirsProxy& log_dirs() { return log_dirs_; }
  DiskActivity& disk_of(std::size_t directory) { return disks_[health_.directory(directory).path]; }
  // Null if the log directory has no reserve.
  DiskBudget* budget_of(std::size_t directory) { return disk_of(directory).budget; }
  // For each log directory, whether it refuses producers or hangs.
  std::vector<bool> full_directories();
  FoundLogs& found() { return found_; }
  const FoundLogs& found() const { return found_; }

 private:
  bool take_space(const LogDirs::LogName& name);
  io::Task<bool> wait_for_path(std::string folder, Uuid topic_id, IsCancelled is_cancelled);
  io::Task<bool> set_stray_aside(std::string folder);
  io::Task<void> retire_stray(FoundLog log, io::WaitGroup& pending);
  io::Task<void> remove_incomplete(FoundLog log, io::WaitGroup& pending);
  io::Task<void> repeat_removal(std::string path);
  io::Task<void> remove_after(std::string path, Duration delay);

  io::Reactor& reactor_;
  Logger logger_;
  LogDirsProxy& log_dirs_;
  LogDirHealth& health_;
  LeavingFiles& leaving_files_;
  DiskActivities& disks_;
  std::map<std::size_t, Instant> next_space_errors_;  // by directory
  FoundLogs found_;
  std::set<std::string> scheduled_;  // by remove_later()
  io::WaitGroup removals_;           // calls of remove()
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
