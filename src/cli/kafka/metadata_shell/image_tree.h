// An image as a tree of files and folders, made only where somebody looks: a cluster may have a million partitions.
// Names and texts are those of Kafka's org.apache.kafka.image.node.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/machines/metadata/image.h"

namespace highwater::tools {

struct TreeEntry;

class TreeFolder {
 public:
  virtual ~TreeFolder() = default;
  virtual std::vector<std::string> names() const = 0;  // of what is inside, in any order
  virtual std::optional<TreeEntry> find(std::string_view name) const = 0;
};

struct TreeEntry {
  std::shared_ptr<const TreeFolder> folder;  // null: a file
  std::string text;                          // of a file

  bool is_folder() const { return folder != nullptr; }
  std::vector<std::string> sorted_names() const;
  std::optional<TreeEntry> find(std::string_view name) const;
};

// `/`, with the image and what this shell is.
TreeEntry make_tree(const metadata::ImageHandle& image);

}  // namespace highwater::tools
