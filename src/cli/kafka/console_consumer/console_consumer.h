// kafka-console-consumer: writes the records of topics to stdout. Kafka:
// org.apache.kafka.tools.consumer.ConsoleConsumer.
//
// Without a group it reads every partition itself, and no coordinator has to make a group that nobody needs.
#pragma once

#include <span>
#include <string>

#include "cli/kafka/console_consumer/schema_decoder.h"

namespace highwater::tools {

int run_console_consumer(std::span<const std::string> arguments);
int run_schema_consumer(std::span<const std::string> arguments, const SchemaConsumer& schemas);

}  // namespace highwater::tools
