// kafka-dump-log: prints what lies in the files of a partition. Kafka: org.apache.kafka.tools.DumpLogSegments.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_dump_log(std::span<const std::string> arguments);

}  // namespace highwater::tools
