// The CSV file of --reset-offsets --from-file: rows of topic,partition,offset, or all with the group in front. A header
// row may name the columns in any order.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "toolkit/queries/catalog.h"

namespace highwater::tools {

struct OffsetsFile {
  struct Entry {
    Offset offset = 0;
    std::size_t line = 0;
  };
  std::string path;
  std::map<std::string, std::map<PartitionName, Entry>> groups;
};

// Rows without a group belong to `default_group`.
Outcome<OffsetsFile> parse_offsets_file(std::string_view bytes, const std::string& path,
                                        const std::string& default_group);

}  // namespace highwater::tools
