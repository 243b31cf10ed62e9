// kafka-log-dirs: what lies in the log directories of brokers, as JSON. Kafka: org.apache.kafka.tools.LogDirsCommand.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_log_dirs(std::span<const std::string> arguments);

}  // namespace highwater::tools
