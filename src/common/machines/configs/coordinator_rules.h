// Inside this room: the rules between the keys of the group, share and transaction coordinators. They hold for parts
// that are not built too: the file of a node is good or bad whatever the release. Kafka: GroupCoordinatorConfig,
// ShareGroupConfig, ShareCoordinatorConfig, and KafkaConfig's own look at the rebalance protocols.
#pragma once

#include "common/foundation/base/result.h"
#include "common/machines/configs/values.h"

namespace highwater::configs {

Result<void> check_coordinators(const ConfigReader& config);

}  // namespace highwater::configs
