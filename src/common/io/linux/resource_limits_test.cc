#include "common/io/linux/resource_limits.h"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <map>

#include "common/io/linux/test_support.h"

namespace highwater::io {
namespace {

using CgroupFiles = std::map<std::string, std::string>;

constexpr const char* unified_mount = "30 24 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw\n";

CgroupLimits limits_with(const std::string& mounts, const std::string& groups, CgroupFiles files) {
  const TemporaryFolder root;
  files["/proc/self/mountinfo"] = "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n" + mounts;
  files["/proc/self/cgroup"] = groups;
  for (const auto& [name, text] : files) {
    std::filesystem::create_directories(std::filesystem::path(root.path() + name).parent_path());
    std::ofstream(root.path() + name) << text;
  }
  return read_cgroup_limits(root.path());
}

}  // namespace

TEST_CASE("a container has the limits at the root of its cgroup namespace") {
  const CgroupLimits limits = limits_with(
      unified_mount, "0::/\n", {{"/sys/fs/cgroup/cpu.max", "50000 100000\n"}, {"/sys/fs/cgroup/memory.max", "4096\n"}});
  CHECK(limits.cpus == 0.5);
  CHECK(limits.memory_bytes == 4096);
}

TEST_CASE("unlimited, missing and malformed cgroup files set no limit") {
  for (const char* text : {"max 100000\n", "max\n", "", "-1 100000\n", "0 0\n", "99999999999999999999999 1\n"}) {
    const CgroupLimits limits = limits_with(unified_mount, "0::/a\nnonsense\n0::b\n",
                                            {{"/sys/fs/cgroup/cpu.max", text}, {"/sys/fs/cgroup/a/memory.max", text}});
    CHECK_FALSE(limits.cpus.has_value());
    CHECK_FALSE(limits.memory_bytes.has_value());
  }
  CHECK_FALSE(limits_with("", "", {}).cpus.has_value());
  CHECK_FALSE(limits_with(unified_mount, "0::/../b\n", {{"/sys/fs/cgroup/cpu.max", "1 1\n"}}).cpus.has_value());
}

TEST_CASE("the smallest limit of a group and its ancestors holds") {
  const CgroupLimits limits = limits_with(unified_mount, "0::/system.slice/kafka.service\n",
                                          {{"/sys/fs/cgroup/system.slice/cpu.max", "150000 100000\n"},
                                           {"/sys/fs/cgroup/system.slice/memory.max", "3000\n"},
                                           {"/sys/fs/cgroup/system.slice/kafka.service/cpu.max", "400000 100000\n"},
                                           {"/sys/fs/cgroup/system.slice/kafka.service/memory.max", "5000\n"},
                                           {"/sys/fs/cgroup/system.slice/kafka.service/memory.high", "2000\n"},
                                           {"/sys/fs/cgroup/system.slice/other.service/memory.max", "1000\n"}});
  CHECK(limits.cpus == 1.5);
  CHECK(limits.memory_bytes == 2000);
}

TEST_CASE("cgroup v1 is read at its mount points, also in a group inside a container") {
  const std::string mounts =
      "31 24 0:27 /a\\134x2db /cg/cpu,cpuacct ro - cgroup cgroup rw,cpu,cpuacct\n"
      "32 24 0:28 /a\\134x2db /cg/memory ro master:7 - cgroup cgroup rw,memory\n"
      "33 24 0:29 /a\\134x2db /cg/cpuset ro - cgroup cgroup rw,cpuset\n"
      "34 24 0:30 / /cg/unified ro - cgroup2 cgroup2 rw\n";
  const std::string groups = "5:cpuset:/a\\x2db\n4:memory:/a\\x2db/in\n3:cpu,cpuacct:/a\\x2db/in\n0::/\n";
  CgroupFiles files = {{"/cg/cpu,cpuacct/in/cpu.cfs_quota_us", "-1\n"},
                       {"/cg/cpu,cpuacct/in/cpu.cfs_period_us", "100000\n"},
                       {"/cg/memory/in/memory.limit_in_bytes", "9223372036854771712\n"}};
  CHECK_FALSE(limits_with(mounts, groups, files).cpus.has_value());
  CHECK_FALSE(limits_with(mounts, groups, files).memory_bytes.has_value());
  files["/cg/cpu,cpuacct/in/cpu.cfs_quota_us"] = "200000\n";
  files["/cg/memory/in/memory.limit_in_bytes"] = "8192\n";
  CHECK(limits_with(mounts, groups, files).cpus == 2.0);
  CHECK(limits_with(mounts, groups, files).memory_bytes == 8192);
  files["/cg/memory/memory.stat"] = "cache 12\nhierarchical_memory_limit 4096\n";
  CHECK(limits_with(mounts, groups, files).memory_bytes == 4096);
}

TEST_CASE("throttling is read from both versions of cpu.stat, and many CPUs do not multiply it") {
  const TemporaryFolder folder;
  const auto percent_in_five_seconds = [&](const std::string& text) {
    std::ofstream(folder.path() + "/cpu.stat") << text;
    return read_cpu_throttling(folder.path() + "/cpu.stat").percent_since({}, Duration::from_seconds(5));
  };
  CHECK(percent_in_five_seconds("nr_periods 50\nnr_throttled 50\nthrottled_time 4500000000\n") == 90);
  CHECK(percent_in_five_seconds("usage_usec 9\nnr_periods 50\nnr_throttled 40\nthrottled_usec 2000000\n") == 40);
  CHECK(percent_in_five_seconds("nr_periods 50\nnr_throttled 5\nthrottled_usec 8000000\n") == 10);
  CHECK(percent_in_five_seconds("usage_usec 9\n") == 0);
}

TEST_CASE("a memory limit lowers a budget and never raises it") {
  CHECK(CgroupLimits{}.memory_budget(512 << 20, 4) == 512 << 20);
  const CgroupLimits limits{.memory_bytes = 1 << 30};
  CHECK(limits.memory_budget(512 << 20, 4) == 256 << 20);
  CHECK(limits.memory_budget(64 << 20, 4) == 64 << 20);
  CHECK(limits.memory_budget(64 << 20, 1 << 20) == 1 << 20);
}

}  // namespace highwater::io
