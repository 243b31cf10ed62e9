// kafka-metadata-quorum: the controllers of a cluster, how far each has the metadata log, and changes of their number.
// Kafka: org.apache.kafka.tools.MetadataQuorumCommand.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_metadata_quorum(std::span<const std::string> arguments);

}  // namespace highwater::tools
