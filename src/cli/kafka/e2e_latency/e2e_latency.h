// kafka-e2e-latency: how long a record takes from a producer to a consumer. Kafka:
// org.apache.kafka.tools.EndToEndLatency.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_e2e_latency(std::span<const std::string> arguments);

}  // namespace highwater::tools
