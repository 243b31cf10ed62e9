// kafka-verifiable-producer: writes increasing numbers and tells on stdout, as JSON, what became of each.
// Kafka: org.apache.kafka.tools.VerifiableProducer.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_verifiable_producer(std::span<const std::string> arguments);

}  // namespace highwater::tools
