// The rules between the keys of the group, share and transaction coordinators. They hold for parts
// that are not built too: the file of a node is good or bad whatever the release. Kafka: GroupCoordinatorConfig,
// ShareGroupConfig, ShareCoordinatorConfig, and KafkaConfig's own look at the rebalance protocols.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/machines/configs/values.h"

namespace highwater::configs {

Result<void> check_coordinators(const ConfigReader& config);
// `key` is the list of rack-aware tags of the broker or of a group.
Result<void> check_assignment_tags(const ConfigReader& config, std::string_view key);
// Kafka refuses such lists since 4.4. Highwater 1.0.0 accepted them, so they only cause these warnings.
std::vector<std::string> repeated_assignor_warnings(const ConfigReader& config);

}  // namespace highwater::configs
