// kafka-broker-api-versions: which versions of which requests every broker speaks.
// Kafka: org.apache.kafka.tools.BrokerApiVersionsCommand.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_broker_api_versions(std::span<const std::string> arguments);

}  // namespace highwater::tools
