// kafka-producer-perf-test: how fast a topic takes records. Kafka: org.apache.kafka.tools.ProducerPerformance.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_producer_perf_test(std::span<const std::string> arguments);

}  // namespace highwater::tools
