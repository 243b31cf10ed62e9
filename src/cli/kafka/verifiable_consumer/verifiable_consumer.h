// kafka-verifiable-consumer: reads a topic as a member of a group and tells on stdout, as JSON, what it was given, what
// it read and what it committed. Kafka: org.apache.kafka.tools.VerifiableConsumer.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_verifiable_consumer(std::span<const std::string> arguments);

}  // namespace highwater::tools
