// Whether a path lies in one of the allowed directories. Symbolic links count as their targets.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace highwater::auth {

// The absolute path without links, or nothing if it is neither one of `roots` nor below one. The file need not exist.
std::optional<std::string> real_path_within(const std::vector<std::string>& roots, const std::string& path);

}  // namespace highwater::auth
