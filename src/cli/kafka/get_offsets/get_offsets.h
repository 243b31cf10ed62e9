// kafka-get-offsets: the offsets of partitions at a time. Kafka: org.apache.kafka.tools.GetOffsetShell.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_get_offsets(std::span<const std::string> arguments);

}  // namespace highwater::tools
