// The limits, file systems, sync times and clocks of the brokers' hosts.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "client/health/checks.h"

namespace highwater::client::health {
namespace {

constexpr std::int64_t open_files_min = 100'000;  // as Kafka's manual recommends
constexpr std::int64_t host_memory_min = std::int64_t{1} << 30;
constexpr std::int64_t production_sync_max_us = 50'000;
constexpr std::int64_t clock_difference_max_ms = 5000;

constexpr Rule few_open_files{
    advice_only, "open_file_limit", "Brokers with a limit of fewer than 100000 open files",
    "Raise the hard limit (LimitNOFILE in systemd, --ulimit nofile in Docker), and restart them."};
constexpr Rule little_memory{
    advice_only, "memory_limit", "Brokers with less than 1 GiB of memory",
    "Give the brokers more memory, and restart them. The page cache counts against a container's limit."};
constexpr Rule volatile_storage{advice_only, "file_system",
                                "Log directories that are lost with their container or at a reboot",
                                "Put log.dirs on a persistent volume with XFS or ext4."};
constexpr Rule unusual_storage{
    advice_only, "file_system", "Log directories that are not on XFS or ext4",
    "Use XFS or ext4. On other file systems, syncs, locks or the disk reserve may not work as expected."};
constexpr Rule long_syncs{advice_only, "sync_time", "Log directories whose syncs take 50 ms or more",
                          "Each acknowledgement waits for a sync. Use faster disks, or raise their IOPS."};
constexpr Rule clocks_differ{advice_only, "clocks_differ", "The brokers' clocks differ",
                             "Synchronize the clocks with NTP. Retention and transaction timeouts depend on them."};

void check_storage(NodeId broker, const admin::DescribedDirectory& directory, Health& health) {
  constexpr std::array<std::string_view, 3> volatile_types{"tmpfs", "ramfs", "overlay"};
  const std::string name = fmt::format("{} on broker {}", directory.path, broker);
  const std::string& type = directory.file_system;
  if (type.empty()) {
    health.skipped.insert("file systems");
  } else if (type != "xfs" && type != "ext4") {
    report(health, std::ranges::count(volatile_types, type) > 0 ? volatile_storage : unusual_storage,
           fmt::format("{} ({})", name, type));
  }
  if (directory.last_sync_us >= production_sync_max_us)
    report(health, long_syncs, fmt::format("{} ({} ms)", name, directory.last_sync_us / 1000));
}

void check_clocks(const Observation& seen, Health& health) {
  if (seen.clocks.empty()) return;
  const auto ahead = std::ranges::max_element(seen.clocks, {}, [](const auto& one) { return one.second.least_ms; });
  const auto behind = std::ranges::min_element(seen.clocks, {}, [](const auto& one) { return one.second.most_ms; });
  const std::int64_t difference = ahead->second.least_ms - behind->second.most_ms;
  if (difference >= clock_difference_max_ms)
    report(health, clocks_differ,
           fmt::format("broker {} is {} s ahead of broker {}", ahead->first, difference / 1000, behind->first));
}

}  // namespace

void check_hosts(const Observation& seen, Health& health) {
  for (const auto& [broker, directories] : seen.directories) {
    const auto found = seen.facts.find(broker);
    if (!directories || found == seen.facts.end() || found->second.open_files_max < 0) {
      health.skipped.insert(fmt::format("host of broker {}", broker));
      continue;
    }
    const admin::BrokerFacts& facts = found->second;
    if (facts.open_files_max < open_files_min)
      report(health, few_open_files, fmt::format("{} ({})", broker, facts.open_files_max));
    if (facts.memory_bytes > 0 && facts.memory_bytes < host_memory_min)
      report(health, little_memory, fmt::format("{} ({} MiB)", broker, facts.memory_bytes >> 20));
    for (const admin::DescribedDirectory& directory : *directories) check_storage(broker, directory, health);
    health.production->hosts[broker] = {*directories, facts};
  }
  if (seen.quorum)
    for (const admin::QuorumReplica& voter : seen.quorum->voters)
      if (!health.brokers.contains(voter.id)) health.skipped.insert("hosts of nodes that are only controllers");
  check_clocks(seen, health);
}

}  // namespace highwater::client::health
