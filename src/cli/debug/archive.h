// Writes a small .tar.gz (POSIX ustar) in memory. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/foundation/base/time.h"

namespace highwater::tools {

// `files` has the contents by their paths within `folder`. Both names are shorter than 100 bytes.
std::vector<std::uint8_t> tar_gz_of(const std::string& folder, const std::map<std::string, std::string>& files,
                                    WallTime modified);

}  // namespace highwater::tools
