// Finds what a consumer could not read after a restore of a backup, because the node had lost it before.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/recovery/backup/stored_backup.h"
#include "common/foundation/base/result.h"

namespace highwater::node::backup {

struct BackupFindings {
  std::map<std::string, std::vector<std::string>> losses;  // by partition
  std::size_t tiered_partitions = 0;                       // with records that only the remote store has
};

// `known` reads closed segments only in the logs in which the node had found damage.
enum class CheckDepth : std::uint8_t { known, content };

// Fails if a file of the backup is not what was copied.
Result<BackupFindings> check_backup(StoredBackup& stored, CheckDepth depth, Progress& progress);

}  // namespace highwater::node::backup
