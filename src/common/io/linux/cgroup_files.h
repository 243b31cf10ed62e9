// Reads the files of this process's cgroups, in v1 or v2. These functions block on small reads.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace highwater::io {

// The directories of this process's group and of its visible ancestors, in the hierarchies that may have `controller`.
// Tests put their own /proc and /sys below `root`.
std::vector<std::string> cgroup_directories(const std::string& controller, const std::string& root = "");

// Returns 0 if the file does not begin with a number, as with "max".
std::int64_t first_number(const std::string& path);

struct MemoryCgroup {
  std::string directory;
  std::int64_t limit = 0;

  // What the kernel cannot reclaim without swap: the heaps of all its processes, sockets, and files in memory.
  std::int64_t read_unreclaimable_bytes() const;
};

// The group with the smallest limit; the outermost among equal ones, since it contains the others.
std::optional<MemoryCgroup> limiting_memory_cgroup(const std::string& root = "");

}  // namespace highwater::io
