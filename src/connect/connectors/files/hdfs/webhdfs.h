// HDFS as a Store, through WebHDFS. A file is written in a staging directory and published by a rename.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "connect/api/connector.h"
#include "connect/connectors/files/writer/store.h"

namespace highwater::connect::hdfs {

struct NameNodes {
  std::vector<std::string> origins;  // http or https
  std::string root;                  // empty, or a path with a leading slash
};

// From URLs with the scheme webhdfs, swebhdfs, http or https.
Result<NameNodes> parse_name_nodes(const Config& config);
TaskResult<std::unique_ptr<storage::Store>> open_file_system(const Config& config, TaskContext& context);

}  // namespace highwater::connect::hdfs
