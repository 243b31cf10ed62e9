// Finds the topics of a backup whose records retention would delete as soon as the restored node runs.
#pragma once

#include <cstdint>

#include "broker/recovery/backup/stored_backup.h"
#include "common/foundation/base/result.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node::backup {

// `unreplicated`: the other partitions get their records and their log start from the running cluster.
enum class RestoredLogs : std::uint8_t { all, unreplicated };

// The failure names those topics and the remedies. Reads at most the first segment of each log. Damaged files are left
// for the restore to report.
Result<void> check_expiry(const StoredBackup& stored, const configs::BrokerSettings& settings, RestoredLogs logs);

}  // namespace highwater::node::backup
