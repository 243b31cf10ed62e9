// Turns a Kafka client's properties file, as providers hand it out, into settings that work on another machine.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/foundation/base/properties.h"

namespace highwater::mirror_cli {

// Key stores and trust stores are PEM text in both sets of keys.
struct SourceFile {
  Properties cluster;   // the keys of a connection
  Properties registry;  // schema.registry.url and the keys of its login; empty without a URL
  std::vector<std::string> warnings;
};

// Takes the keys of Java's clients and of librdkafka. `servers` replaces bootstrap.servers. References to providers
// that the file does not declare stay as they are, for the worker. No message quotes a value that may be secret.
Result<SourceFile> read_source_file(const std::string& path, const std::optional<std::string>& servers);

}  // namespace highwater::mirror_cli
