#include "machines/balance/disk_report.h"

#include <algorithm>

#include "protocol/messages/describe_log_dirs_response.h"

namespace highwater::balance {

namespace {

// Bounds for numbers from a peer, so that sums cannot overflow: 16 TiB for a log, 16 PiB for a directory's disk.
constexpr std::int64_t log_bytes_max = std::int64_t{1} << 44;
constexpr std::int64_t disk_bytes_max = std::int64_t{1} << 54;

void add_space(std::int64_t& sum, std::int64_t bytes) {
  sum = std::min(std::max<std::int64_t>(sum, 0) + std::min(bytes, disk_bytes_max), disk_bytes_max);
}

}  // namespace

std::int64_t DiskReport::size_of(const PartitionName& partition) const {
  const auto topic = sizes.find(partition.topic);
  if (topic == sizes.end()) return -1;
  const auto log = topic->second.find(partition.index);
  return log == topic->second.end() ? -1 : log->second;
}

DiskReport read_disk_report(const messages::DescribeLogDirsResponse& response, Instant now) {
  DiskReport report;
  report.time = now;
  report.is_cordoned = true;
  for (const auto& directory : response.results) {
    if (directory.error_code != 0) continue;
    for (const auto& topic : directory.topics) {
      auto& sizes = report.sizes[topic.name.str()];
      for (const auto& log : topic.partitions)
        if (!log.is_future_key)
          sizes[log.partition_index] = std::clamp<std::int64_t>(log.partition_size, 0, log_bytes_max);
    }
    if (directory.is_cordoned) continue;
    report.is_cordoned = false;
    if (directory.total_bytes < 0 || directory.usable_bytes < 0) continue;
    add_space(report.total_bytes, directory.total_bytes);
    add_space(report.usable_bytes, directory.usable_bytes);
  }
  return report;
}

void apply_reports(Cluster& cluster, const DiskReports& latest, const DiskReports& earlier) {
  for (Broker& broker : cluster.brokers) {
    const auto report = latest.find(broker.id);
    broker.is_up = broker.is_up && report != latest.end();
    if (!broker.is_up) continue;
    broker.is_cordoned = broker.is_cordoned || report->second.is_cordoned;
    broker.total_bytes = report->second.total_bytes;
    broker.usable_bytes = report->second.usable_bytes;
  }
  for (Partition& partition : cluster.partitions) {
    for (const NodeId id : partition.isr)
      if (const auto report = latest.find(id); report != latest.end())
        partition.bytes = std::max(partition.bytes, report->second.size_of(partition.name));
    // Followers may have been catching up, so only the leader's growth is traffic.
    const auto now = latest.find(partition.leader), then = earlier.find(partition.leader);
    if (now == latest.end() || then == earlier.end()) continue;
    const std::int64_t before = then->second.size_of(partition.name);
    const std::int64_t ms = (now->second.time - then->second.time).ms();
    // A log that shrank has lost a segment to retention, which hides its growth in this sample.
    const std::int64_t growth = std::max<std::int64_t>(now->second.size_of(partition.name) - before, 0);
    if (before >= 0 && ms > 0) partition.traffic = 1000 * static_cast<double>(growth) / static_cast<double>(ms);
  }
}

}  // namespace highwater::balance
