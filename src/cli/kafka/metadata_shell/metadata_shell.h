// `kafka-metadata-shell`: walks through the metadata that a snapshot or the metadata log of a stopped node holds.
// Kafka: org.apache.kafka.shell.MetadataShell.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_metadata_shell(std::span<const std::string> words);

}  // namespace highwater::tools
