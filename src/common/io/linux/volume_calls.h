// The blocking calls of a node's disk reserve (node/disk_reserves.h), for a worker thread.
#pragma once

#include <cstdint>
#include <string>

#include "common/io/errors.h"

namespace highwater::io {

// Creates the file if necessary and gives it blocks for its first `bytes`, without writing them where the file system
// can. After a failure it may have some of them.
IoStatus allocate_file(const std::string& path, std::uint64_t bytes);

// Equal for paths on the same file system.
IoResult<std::uint64_t> device_of(const std::string& path);

}  // namespace highwater::io
