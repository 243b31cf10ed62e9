// kafka-features: shows and changes the features of a cluster. Kafka: org.apache.kafka.tools.FeatureCommand.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_features(std::span<const std::string> arguments);

}  // namespace highwater::tools
