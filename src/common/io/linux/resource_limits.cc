#include "common/io/linux/resource_limits.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <fstream>
#include <vector>

#include "common/io/linux/cgroup_files.h"

namespace highwater::io {
namespace {

constexpr std::int64_t budget_bytes_min = 1 << 20;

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

}  // namespace

std::int64_t CgroupLimits::memory_budget(std::int64_t preferred, std::int64_t parts) const {
  return memory_bytes ? std::min(preferred, std::max(*memory_bytes / parts, budget_bytes_min)) : preferred;
}

CgroupLimits read_cgroup_limits(const std::string& root) {
  CgroupLimits limits;
  for (const std::string& directory : cgroup_directories("cpu", root))
    if (const auto quota = cpu_quota(directory)) limits.cpus = std::min(limits.cpus.value_or(*quota), *quota);
  if (const auto group = limiting_memory_cgroup(root)) limits.memory_bytes = group->limit;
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
  for (const std::string& directory : cgroup_directories("cpu", root))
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
