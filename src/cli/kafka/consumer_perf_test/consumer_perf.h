// kafka-consumer-perf-test: how fast topics can be read. Kafka: org.apache.kafka.tools.ConsumerPerformance.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_consumer_perf_test(std::span<const std::string> arguments);

}  // namespace highwater::tools
