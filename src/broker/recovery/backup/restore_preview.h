// `highwater restore --dry-run`: prints the recovery plan of each partition in a backup.
#pragma once

#include "broker/recovery/backup/stored_backup.h"
#include "broker/recovery/offline/log_planner.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node::backup {

Result<void> preview_restore(const StoredBackup& stored, const configs::BrokerSettings& settings,
                             StoreOpener open_store);

}  // namespace highwater::node::backup
