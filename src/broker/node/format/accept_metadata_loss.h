// `highwater accept-loss __cluster_metadata-0`: says what the metadata log of a stopped node has lost, and gives it up.
#pragma once

#include "foundation/base/result.h"
#include "io/reactor.h"
#include "io/task.h"
#include "machines/configs/broker_settings.h"
#include "node/format/accept_loss_verb.h"

namespace highwater::node {

// Prints its report. The arguments outlive the task.
io::Task<Result<void>> accept_metadata_loss(io::Reactor& reactor, const configs::BrokerSettings& settings,
                                            const AcceptLossArguments& arguments);

}  // namespace highwater::node
