// Turns the balancer's decisions into metadata records, through the same operations that clients' requests use.
#pragma once

#include <optional>
#include <vector>

#include "broker/machines/auto_balance/auto_balancer.h"
#include "broker/machines/controller/controller.h"

namespace highwater::balance {

std::vector<PartitionName> reassigning_partitions(const controller::Controller& controller);

// The throttle, reassignments and elections of a batch that was planned on `planned_on`, to be written atomically.
// Fails if a manual reassignment or another change has come between, or if the controller refuses any part.
Result<metadata::Records> batch_records(controller::Controller& controller, const metadata::MetadataImage& planned_on,
                                        const Batch& batch);

// In an order in which any prefix is safe to write.
metadata::Records release_records(const controller::Controller& controller);

}  // namespace highwater::balance
