// kafka-client-metrics: which metrics clients shall send to the brokers (KIP-714). Kafka:
// org.apache.kafka.tools.ClientMetricsCommand.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_client_metrics(std::span<const std::string> arguments);

}  // namespace highwater::tools
