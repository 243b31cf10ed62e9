// The CPUs and the memory that this process may use. A limit is the smallest among its cgroup and that group's
// ancestors, in cgroup v1 or v2. Files that are missing or malformed set no limit. These functions block on small
// reads.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/foundation/base/time.h"

namespace highwater::io {

struct CgroupLimits {
  std::optional<double> cpus;
  std::optional<std::int64_t> memory_bytes;

  // `preferred`, but at most the memory limit divided by `parts`. A limit never lowers it below 1 MiB.
  std::int64_t memory_budget(std::int64_t preferred, std::int64_t parts) const;
};

// Tests put their own /proc and /sys below `root`.
CgroupLimits read_cgroup_limits(const std::string& root = "");

// The counters of a cgroup's cpu.stat.
struct CpuThrottling {
  std::int64_t periods = 0;
  std::int64_t throttled_periods = 0;
  Duration time;  // summed over the CPUs

  // The part of `elapsed` in which the quota kept the group from running; 0 to 99.
  int percent_since(const CpuThrottling& before, Duration elapsed) const;
};

// Of this process's cgroup and its ancestors, any of which may get a quota later.
std::vector<std::string> cpu_stat_files(const std::string& root = "");
CpuThrottling read_cpu_throttling(const std::string& file);

// Those of the affinity mask, but at most the quota, rounded up. At least 1.
int usable_cpus();
// That of the machine, but at most the limit.
std::uint64_t usable_memory_bytes();

}  // namespace highwater::io
