// The calls of a node's disk reserve (node/disk_reserves.h). `files` must be those of a LinuxReactor.
#pragma once

#include <cstdint>
#include <string>

#include "common/io/file.h"

namespace highwater::io {

// Creates the file if necessary and gives it blocks for its first `bytes`, without writing them where the file system
// can. After a failure it may have some of them.
Future<IoStatus> allocate_file(FileSystem& files, const std::string& path, std::uint64_t bytes);

// Equal for paths on the same file system.
Future<IoResult<std::uint64_t>> device_of(FileSystem& files, const std::string& path);

}  // namespace highwater::io
