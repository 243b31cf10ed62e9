#include "common/io/linux/resource_limits.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <fstream>
#include <sstream>
#include <vector>

namespace highwater::io {
namespace {

// cgroup v1 reports "no limit" as the largest multiple of the page size.
constexpr std::int64_t unlimited_bytes = std::int64_t{1} << 62;
constexpr std::int64_t budget_bytes_min = 1 << 20;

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

// The directories of this process's group and of its visible ancestors, in the hierarchies that may have `controller`.
std::vector<std::string> group_directories(const std::string& root, const std::vector<CgroupMount>& mounts,
                                           const std::string& controller) {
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

// 0 if the file does not begin with a number, as with "max".
std::int64_t first_number(const std::string& path) {
  std::ifstream file(path);
  std::int64_t number = 0;
  return file >> number ? number : 0;
}

std::optional<double> cpu_quota(const std::string& directory) {
  std::ifstream unified(directory + "/cpu.max");
  std::int64_t quota = 0;
  std::int64_t period = 0;
  if (!(unified >> quota >> period)) {
    quota = first_number(directory + "/cpu.cfs_quota_us");
    period = first_number(directory + "/cpu.cfs_period_us");
  }
  if (quota <= 0 || period <= 0) return std::nullopt;
  return static_cast<double>(quota) / static_cast<double>(period);
}

// Only v1 has it. It covers the ancestors that a container cannot see.
std::int64_t hierarchical_memory_limit(const std::string& directory) {
  std::ifstream file(directory + "/memory.stat");
  std::string key;
  for (std::int64_t bytes = 0; file >> key >> bytes;)
    if (key == "hierarchical_memory_limit") return bytes;
  return 0;
}

}  // namespace

std::int64_t CgroupLimits::memory_budget(std::int64_t preferred, std::int64_t parts) const {
  return memory_bytes ? std::min(preferred, std::max(*memory_bytes / parts, budget_bytes_min)) : preferred;
}

CgroupLimits read_cgroup_limits(const std::string& root) {
  const std::vector<CgroupMount> mounts = cgroup_mounts(root);
  CgroupLimits limits;
  for (const std::string& directory : group_directories(root, mounts, "cpu"))
    if (const auto quota = cpu_quota(directory)) limits.cpus = std::min(limits.cpus.value_or(*quota), *quota);
  for (const std::string& directory : group_directories(root, mounts, "memory")) {
    // Above memory.high, the kernel stalls the process.
    std::int64_t limit = unlimited_bytes;
    for (const std::int64_t bytes :
         {first_number(directory + "/memory.max"), first_number(directory + "/memory.high"),
          first_number(directory + "/memory.limit_in_bytes"), hierarchical_memory_limit(directory)})
      if (bytes > 0) limit = std::min(limit, bytes);
    if (limit == unlimited_bytes) continue;
    limits.memory_bytes = std::min(limits.memory_bytes.value_or(limit), limit);
  }
  return limits;
}

int CpuThrottling::percent_since(const CpuThrottling& before, Duration elapsed) const {
  if (periods <= before.periods || elapsed <= Duration{}) return 0;
  const std::int64_t of_time = 100 * (time.nanoseconds - before.time.nanoseconds) / elapsed.nanoseconds;
  const std::int64_t of_periods = 100 * (throttled_periods - before.throttled_periods) / (periods - before.periods);
  return static_cast<int>(std::clamp<std::int64_t>(std::min(of_time, of_periods), 0, 99));
}

std::vector<std::string> cpu_stat_files(const std::string& root) {
  std::vector<std::string> files;
  for (const std::string& directory : group_directories(root, cgroup_mounts(root), "cpu"))
    if (const std::string file = directory + "/cpu.stat"; ::access(file.c_str(), R_OK) == 0) files.push_back(file);
  return files;
}

CpuThrottling read_cpu_throttling(const std::string& file) {
  CpuThrottling counters;
  std::ifstream lines(file);
  std::string key;
  for (std::int64_t count = 0; lines >> key >> count;) {
    if (key == "nr_periods") counters.periods = count;
    if (key == "nr_throttled") counters.throttled_periods = count;
    if (key == "throttled_time") counters.time = Duration{count};           // v1
    if (key == "throttled_usec") counters.time = Duration::from_us(count);  // v2
  }
  return counters;
}

int usable_cpus() {
  cpu_set_t set;
  CPU_ZERO(&set);
  const int cpus = sched_getaffinity(0, sizeof set, &set) == 0 ? std::max(CPU_COUNT(&set), 1) : 1;
  const std::optional<double> quota = read_cgroup_limits().cpus;
  return quota && *quota < cpus ? static_cast<int>(std::ceil(*quota)) : cpus;
}

std::uint64_t usable_memory_bytes() {
  const std::int64_t installed = std::max<std::int64_t>(::sysconf(_SC_PHYS_PAGES), 0) * ::sysconf(_SC_PAGESIZE);
  return static_cast<std::uint64_t>(std::min(installed, read_cgroup_limits().memory_bytes.value_or(installed)));
}

}  // namespace highwater::io
