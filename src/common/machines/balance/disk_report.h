// Sizes and traffic, from DescribeLogDirs. A partition's traffic is the growth of its logs between two samples.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/foundation/base/time.h"
#include "common/machines/balance/cluster.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::balance {

// Of one broker.
struct DiskReport {
  struct Log {
    std::int64_t bytes = -1;
    std::size_t disk = 0;  // position in `disks`
  };
  Instant time;
  bool is_cordoned = false;  // as in Broker
  bool has_failed_directory = false;
  std::vector<Disk> disks;
  std::map<std::string, std::map<std::int32_t, Log>, std::less<>> logs;  // by topic and partition

  Log log_of(const PartitionName& partition) const;
  // -1 without such a log.
  std::int64_t size_of(const PartitionName& partition) const { return log_of(partition).bytes; }
};
using DiskReports = std::map<NodeId, DiskReport>;

DiskReport read_disk_report(const messages::DescribeLogDirsResponse& response, Instant now);

// Fills in disks, sizes and traffic. A broker without a report in `latest` counts as down. `earlier` may be empty.
void apply_reports(Cluster& cluster, const DiskReports& latest, const DiskReports& earlier);

}  // namespace highwater::balance
