// kafka-verifiable-share-consumer: reads a topic as a member of a share group, and reports what it read and what it
// acknowledged as lines of JSON. Kafka: org.apache.kafka.tools.VerifiableShareConsumer.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_verifiable_share_consumer(std::span<const std::string> words);

}  // namespace highwater::tools
