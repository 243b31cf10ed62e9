// A restored node takes the bucket's later records, so its topics no longer end at one moment.
#pragma once

#include "broker/recovery/backup/stored_backup.h"
#include "common/foundation/base/result.h"

namespace highwater::node::backup {

// Names the topics that end at the backup, and the transactions that were open in it.
Result<void> warn_of_partial_transactions(const StoredBackup& stored);

}  // namespace highwater::node::backup
