// kafka-console-share-consumer: prints the records of a topic as a member of a share group.
// Kafka: org.apache.kafka.tools.consumer.ConsoleShareConsumer.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_console_share_consumer(std::span<const std::string> arguments);

}  // namespace highwater::tools
