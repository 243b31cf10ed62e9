// The directories in which connectors may use local files. Symbolic links count as their targets.
#pragma once

#include <string>
#include <vector>

#include "common/foundation/base/result.h"

namespace highwater::connect {

class AllowedPaths {
 public:
  AllowedPaths() = default;
  // `setting` is the worker's key, for messages.
  AllowedPaths(std::vector<std::string> roots, std::string setting);

  // The absolute path without links. The file need not exist.
  Result<std::string> resolve(const std::string& path) const;

 private:
  std::vector<std::string> roots_;
  std::string setting_;
};

// open(2) for a resolved path. It follows no link, so one that appeared since the check leads nowhere. The error is
// errno.
Result<int, int> open_resolved(const std::string& path, int flags);

}  // namespace highwater::connect
