#include "common/machines/balance/disk_report.h"

#include <algorithm>

#include "common/protocol/messages/describe_log_dirs_response.h"

namespace highwater::balance {

namespace {

// Bounds a number from a peer, so that sums cannot overflow: 16 TiB.
constexpr std::int64_t log_bytes_max = std::int64_t{1} << 44;

void apply_logs(Partition& partition, const DiskReports& reports) {
  for (const NodeId id : partition.isr) {
    const auto report = reports.find(id);
    if (report == reports.end() || partition.offline_on(id) != nullptr) continue;
    partition.bytes = std::max(partition.bytes, report->second.size_of(partition.name));
  }
  for (const NodeId id : partition.replicas) {
    const auto report = reports.find(id);
    if (report == reports.end() || (report->second.disks.size() < 2 && !report->second.has_failed_directory)) continue;
    const DiskReport::Log log = report->second.log_of(partition.name);
    if (log.disk > 0) partition.disks.emplace_back(id, log.disk);
    // The controller does not know the directory of a log that could not be created, so its metadata does not say this.
    const bool is_lost = log.bytes < 0 && report->second.has_failed_directory && partition.mobility != Mobility::moving;
    if (is_lost && partition.offline_on(id) == nullptr) partition.offline.push_back({id});
  }
  for (OfflineReplica& replica : partition.offline)
    if (const auto report = reports.find(replica.broker); report != reports.end())
      replica.bytes = report->second.size_of(partition.name);
}

}  // namespace

DiskReport::Log DiskReport::log_of(const PartitionName& partition) const {
  const auto topic = logs.find(partition.topic);
  if (topic == logs.end()) return {};
  const auto log = topic->second.find(partition.index);
  return log == topic->second.end() ? Log() : log->second;
}

DiskReport read_disk_report(const messages::DescribeLogDirsResponse& response, Instant now) {
  DiskReport report;
  report.time = now;
  for (const auto& directory : response.results) {
    if (directory.error_code != 0) {
      report.has_failed_directory = true;
      continue;
    }
    for (const auto& topic : directory.topics) {
      auto& logs = report.logs[topic.name.str()];
      for (const auto& log : topic.partitions)
        if (!log.is_future_key)
          logs[log.partition_index] = {std::clamp<std::int64_t>(log.partition_size, 0, log_bytes_max),
                                       report.disks.size()};
    }
    report.disks.push_back({directory.log_dir.str(), directory.is_cordoned,
                            std::min(directory.total_bytes, disk_bytes_max),
                            std::min(directory.usable_bytes, disk_bytes_max)});
  }
  report.is_cordoned = std::ranges::all_of(report.disks, &Disk::is_cordoned);
  return report;
}

void apply_reports(Cluster& cluster, const DiskReports& latest, const DiskReports& earlier) {
  for (Broker& broker : cluster.brokers) {
    const auto report = latest.find(broker.id);
    broker.is_up = broker.is_up && report != latest.end();
    if (!broker.is_up) continue;
    broker.is_cordoned = broker.is_cordoned || report->second.is_cordoned;
    broker.disks = report->second.disks;
  }
  for (Partition& partition : cluster.partitions) {
    apply_logs(partition, latest);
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
