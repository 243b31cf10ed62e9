// The directories of the node that is backed up or restored.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "broker/recovery/backup/manifest.h"
#include "common/foundation/base/result.h"
#include "common/io/host.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node::backup {

inline constexpr std::string_view lock_name = ".lock";

struct NodeDirectories {
  Layout layout;
  std::vector<std::string> paths;  // by number; real paths
};
NodeDirectories directories_of(io::Host& host, const configs::BrokerSettings& settings);

inline std::string parent_path(const std::string& path) {
  return path.substr(0, std::max<std::size_t>(path.rfind('/'), 1));
}

// Whether a node, or a command that changes its files, has the directory. Changes nothing.
Result<bool> is_in_use(io::Host& host, const std::string& directory);
// Whether that entry of a directory counts as content.
bool is_content(std::string_view name);

}  // namespace highwater::node::backup
