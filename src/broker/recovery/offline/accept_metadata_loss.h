// `highwater accept-loss __cluster_metadata-0`: says what the metadata log of a stopped node has lost, and gives it up.
#pragma once

#include "broker/recovery/offline/accept_loss_command.h"
#include "common/foundation/base/result.h"
#include "common/io/reactor.h"
#include "common/io/task.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

// Prints its report. The arguments outlive the task.
io::Task<Result<void>> accept_metadata_loss(io::Reactor& reactor, const configs::BrokerSettings& settings,
                                            const AcceptLossArguments& arguments);

}  // namespace highwater::node
