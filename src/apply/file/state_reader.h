// Reads files in Highwater's own format, and Strimzi's KafkaTopic and KafkaUser resources.
#pragma once

#include <fmt/core.h>

#include <string>
#include <string_view>
#include <utility>

#include "apply/file/yaml.h"

namespace highwater::declared {

// `path` is a file, "-", or a directory whose *.yaml and *.yml files are read, also from its subdirectories.
State read_state(const std::string& path, Findings& findings);

// For the readers of the two formats. `folder` is where schema files are looked up.
void read_own_document(NodeReader& reader, const Node& document, const std::string& folder, State& state);
// `cluster` is the label strimzi.io/cluster of the previous resources.
void read_kubernetes_document(NodeReader& reader, const Node& document, std::string& cluster, State& state);

template <class Objects>
void declare(NodeReader& reader, const Node& node, Objects& objects, typename Objects::key_type name,
             typename Objects::mapped_type object) {
  const auto [entry, is_new] = objects.try_emplace(std::move(name), std::move(object));
  if (!is_new) reader.error(node, fmt::format("this is also declared in {}", entry->second.place));
}

}  // namespace highwater::declared
