// kafka-topics: lists, creates, describes, alters and deletes topics. Kafka: org.apache.kafka.tools.TopicCommand.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_topics(std::span<const std::string> arguments);

}  // namespace highwater::tools
