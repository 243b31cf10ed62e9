// kafka-streams-application-reset: resets the input offsets of an application and deletes its internal topics.
// Kafka: org.apache.kafka.tools.StreamsResetter.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_streams_application_reset(std::span<const std::string> arguments);

}  // namespace highwater::tools
