// The rules between keys of a node's configuration (kafka.server.KafkaConfig.validateValues), each with its sentence.
#pragma once

#include "common/machines/configs/broker_settings.h"
#include "common/machines/configs/values.h"

namespace highwater::configs {

Result<void, KeyFailure> check_rules(const BrokerSettings& settings, const ConfigReader& config);
// Fails if `key` names a Java plug-in without which the node would be less safe than configured.
Result<void> check_class(std::string_view key, std::string_view name);

}  // namespace highwater::configs
