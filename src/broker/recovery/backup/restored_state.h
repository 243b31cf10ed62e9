// Marks the files of a backup, once they are copied, so that the node's start trusts them no further than it may.
#pragma once

#include <string>
#include <vector>

#include "broker/recovery/backup/commands.h"
#include "broker/recovery/backup/manifest.h"
#include "broker/recovery/backup/restore_plan.h"
#include "common/foundation/base/result.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node::backup {

// `directories` hold the copies, by number. Returns the plan that was carried out; a dry run only makes it.
Result<RestorePlan> prepare_restored(io::Host& host, const std::vector<std::string>& directories,
                                     const Manifest& manifest, const configs::BrokerSettings& settings,
                                     const RestoreArguments& arguments);

}  // namespace highwater::node::backup
