// `highwater-reserve` in a log or metadata directory: a file without content that holds disk space
// (docs/dev/formats/log-directory.md). Only the process that has locked the directory may change it.
#pragma once

#include <cstdint>
#include <string>

#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::node {

// As in io/linux/volume_calls.h. They are null in the simulator, whose nodes keep no reserve.
struct VolumeCalls {
  io::Future<io::IoStatus> (*allocate_file)(io::FileSystem& files, const std::string& path,
                                            std::uint64_t bytes) = nullptr;
  io::Future<io::IoResult<std::uint64_t>> (*device_of)(io::FileSystem& files, const std::string& path) = nullptr;
};

std::string reserve_path(const std::string& directory);

// 0 if the file is missing.
io::Task<io::IoResult<std::uint64_t>> size_of_file(io::FileSystem& files, std::string path);

// Both are durable.
io::Task<io::IoStatus> grow_reserve(io::Reactor& reactor, VolumeCalls calls, std::string directory,
                                    std::uint64_t bytes);
io::Task<io::IoStatus> shrink_reserve(io::FileSystem& files, std::string directory, std::uint64_t bytes);

// The file is as large as a journal replay and a start can need. This removes it if less than that is free.
io::Task<void> release_reserve_if_needed(io::FileSystem& files, std::string directory);

}  // namespace highwater::node
