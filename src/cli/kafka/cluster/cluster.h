// kafka-cluster: the id and the nodes of a cluster, and brokers that are gone for good.
// Kafka: org.apache.kafka.tools.ClusterTool.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_cluster(std::span<const std::string> arguments);

}  // namespace highwater::tools
