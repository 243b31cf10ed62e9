// `kafka-acls`: who may do what. Kafka: org.apache.kafka.tools.AclCommand.
#pragma once

#include <span>
#include <string>

#include "toolkit/framework/options.h"

namespace highwater::tools {

OptionRules acls_option_rules();
int run_acls(std::span<const std::string> arguments);

}  // namespace highwater::tools
