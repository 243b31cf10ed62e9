#include "common/io/linux/cgroup_files.h"

#include <algorithm>
#include <fstream>
#include <initializer_list>
#include <sstream>
#include <string_view>

namespace highwater::io {
namespace {

// cgroup v1 reports "no limit" as the largest multiple of the page size.
constexpr std::int64_t unlimited_bytes = std::int64_t{1} << 62;

struct CgroupMount {
  std::string group;  // the one that is visible at the mount point
  std::string point;
  std::string options;  // of v1, with its controllers; empty for v2
};

bool has_item(const std::string& list, const std::string& item) {
  return ("," + list + ",").contains("," + item + ",");
}

// mountinfo writes blanks and backslashes, which systemd's names contain, as three octal digits. The root becomes "".
std::string mount_path(const std::string& field) {
  std::string path;
  for (std::size_t at = 0; at < field.size(); ++at) {
    if (field[at] == '\\' && at + 3 < field.size()) {
      path += static_cast<char>((field[at + 1] - '0') * 64 + (field[at + 2] - '0') * 8 + (field[at + 3] - '0'));
      at += 3;
    } else {
      path += field[at];
    }
  }
  return path == "/" ? "" : path;
}

// The fields are described in proc_pid_mountinfo(5).
std::vector<CgroupMount> cgroup_mounts(const std::string& root) {
  std::vector<CgroupMount> mounts;
  std::ifstream file(root + "/proc/self/mountinfo");
  for (std::string line; std::getline(file, line);) {
    std::istringstream fields(line);
    std::string skipped, group, point, type, options;
    fields >> skipped >> skipped >> skipped >> group >> point;
    while (fields && skipped != "-") fields >> skipped;
    fields >> type >> skipped >> options;
    if (type == "cgroup" || type == "cgroup2")
      mounts.push_back({mount_path(group), root + mount_path(point), type == "cgroup" ? options : ""});
  }
  return mounts;
}

std::int64_t sum_of_memory_statistics(const std::string& directory, std::initializer_list<std::string_view> keys) {
  std::ifstream file(directory + "/memory.stat");
  std::string key;
  std::int64_t sum = 0;
  for (std::int64_t bytes = 0; file >> key >> bytes;)
    if (std::ranges::find(keys, key) != keys.end()) sum += bytes;
  return sum;
}

}  // namespace

std::vector<std::string> cgroup_directories(const std::string& controller, const std::string& root) {
  const std::vector<CgroupMount> mounts = cgroup_mounts(root);
  std::vector<std::string> directories;
  std::ifstream file(root + "/proc/self/cgroup");
  // Each line is number:controllers:path, without controllers in v2.
  for (std::string line; std::getline(file, line);) {
    const std::size_t first = line.find(':');
    const std::size_t second = line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const std::string controllers = line.substr(first + 1, second - first - 1);
    const std::string group = line.substr(second + 1);
    if (!controllers.empty() && !has_item(controllers, controller)) continue;
    for (const CgroupMount& mount : mounts) {
      if (controllers.empty() ? !mount.options.empty() : !has_item(mount.options, controller)) continue;
      // ".." is a group outside this cgroup namespace.
      if (!(group + "/").starts_with(mount.group + "/") || (group + "/").contains("/../")) continue;
      for (std::string below = group.substr(mount.group.size()); below.size() > 1; below.resize(below.rfind('/')))
        directories.push_back(mount.point + below);
      directories.push_back(mount.point);
    }
  }
  return directories;
}

std::int64_t first_number(const std::string& path) {
  std::ifstream file(path);
  std::int64_t number = 0;
  return file >> number ? number : 0;
}

std::int64_t MemoryCgroup::read_unreclaimable_bytes() const {
  // v1 has "shmem" too, but not for the groups below.
  if (const std::int64_t v1 = sum_of_memory_statistics(directory, {"total_rss", "total_shmem"}); v1 > 0) return v1;
  return sum_of_memory_statistics(directory,
                                  {"anon", "shmem", "sock", "kernel_stack", "pagetables", "slab_unreclaimable"});
}

std::optional<MemoryCgroup> limiting_memory_cgroup(const std::string& root) {
  std::optional<MemoryCgroup> smallest;
  for (const std::string& directory : cgroup_directories("memory", root)) {
    // Above memory.high, the kernel stalls the process. The last limit is v1's for ancestors that are not visible.
    for (const std::int64_t limit : {first_number(directory + "/memory.max"), first_number(directory + "/memory.high"),
                                     first_number(directory + "/memory.limit_in_bytes"),
                                     sum_of_memory_statistics(directory, {"hierarchical_memory_limit"})})
      if (limit > 0 && limit < unlimited_bytes && (!smallest || limit <= smallest->limit))
        smallest = MemoryCgroup{directory, limit};
  }
  return smallest;
}

}  // namespace highwater::io
