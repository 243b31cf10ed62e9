// Cleans up after moves between log directories that a crash or a disk failure interrupted. A move renames its copy
// before it deletes the old folder, so a copy next to its log is obsolete. Without the log, the copy may be the only
// data left: Apache Kafka informs the controller first and renames afterwards (KAFKA-16082,
// LogManager.recoverAbandonedFutureLogs). Reference arguments must outlive the tasks.
#pragma once

#include <cstdint>
#include <string>

#include "broker/engine/log/dirs/found_logs.h"
#include "broker/engine/log/dirs/log_dir_health.h"
#include "broker/engine/log/dirs/log_dirs_proxy.h"
#include "broker/engine/log/dirs/log_folders.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class MoveRecovery {
 public:
  MoveRecovery(io::Reactor& reactor, Logger logger, LogDirsProxy& log_dirs, LogDirHealth& health, LogFolders& folders);

  // Call before the log is created or opened. If the log is missing, its copy in the `assigned` directory replaces it
  // and other copies are kept as strays. Fails if the rename cannot be made durable.
  io::Task<Result<void>> adopt_copy(FoundReplica& found, const std::string& topic, const Uuid& assigned);
  // Keeps the longest log, on a tie the one in the `assigned` directory. The others become strays.
  io::Task<Result<void>> resolve_duplicates(FoundReplica& found, Uuid assigned);
  // Call once the log at `log_path` is open. Deletes its remaining copies after `delay`.
  io::Task<void> retire_copies(FoundReplica& found, std::string log_path, Duration delay);

 private:
  enum class Adopted : std::uint8_t { yes, name_is_taken };
  io::Task<Result<Adopted>> promote_copy(FoundLog& copy);

  io::Reactor& reactor_;
  Logger logger_;
  LogDirsProxy& log_dirs_;
  LogDirHealth& health_;
  LogFolders& folders_;
};

}  // namespace highwater::engine
