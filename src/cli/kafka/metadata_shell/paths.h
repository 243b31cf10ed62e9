// Paths of the shell: `..`, and the patterns `*`, `?` and `{a,b}` in the names between the slashes. Kafka: GlobVisitor,
// GlobComponent.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/kafka/metadata_shell/image_tree.h"

namespace highwater::tools {

struct FoundEntry {
  std::vector<std::string> path;  // from the root, which has none
  TreeEntry entry;

  std::string name() const { return path.empty() ? "/" : path.back(); }
  std::string text() const;  // "/image/topics"
};

// The names from the root on; `path` may begin at `here`.
std::vector<std::string> path_names(std::string_view path, std::string_view here);
// What the path means, in the order of names; empty when there is nothing.
std::vector<FoundEntry> find_entries(const TreeEntry& root, std::string_view path, std::string_view here);

}  // namespace highwater::tools
