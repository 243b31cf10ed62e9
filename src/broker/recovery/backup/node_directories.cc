#include "broker/recovery/backup/node_directories.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "common/foundation/base/try.h"

namespace highwater::node::backup {

NodeDirectories directories_of(io::Host& host, const configs::BrokerSettings& settings) {
  NodeDirectories all;
  const auto number_of = [&](const std::string& directory) {
    std::string path = host.real_path(directory);
    const auto number = static_cast<std::size_t>(std::ranges::find(all.paths, path) - all.paths.begin());
    if (number == all.paths.size()) all.paths.push_back(std::move(path));
    return number;
  };
  for (const std::string& directory : settings.log_dirs) number_of(directory);
  all.layout.log_dirs = all.paths.size();
  all.layout.metadata_dir = number_of(settings.metadata_log_dir);
  return all;
}

Result<bool> is_in_use(io::Host& host, const std::string& directory) {
  HW_ASSIGN(const auto lock, host.open_to_read(engine::join_path(directory, lock_name)));
  return lock != nullptr && lock->is_locked();
}

bool is_content(std::string_view name) {
  return name != "lost+found" && name != lock_name && name != "highwater-reserve";
}

}  // namespace highwater::node::backup
