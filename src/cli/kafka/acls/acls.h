// `kafka-acls`: who may do what. Kafka: org.apache.kafka.tools.AclCommand.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_acls(std::span<const std::string> arguments);

}  // namespace highwater::tools
