// Sizes and traffic, from DescribeLogDirs. A partition's traffic is the growth of its logs between two samples.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "foundation/base/time.h"
#include "machines/balance/cluster.h"
#include "protocol/messages/fwd.h"

namespace highwater::balance {

// Of one broker.
struct DiskReport {
  Instant time;
  bool is_cordoned = false;  // as in Broker
  std::int64_t total_bytes = -1;
  std::int64_t usable_bytes = -1;
  std::map<std::string, std::map<std::int32_t, std::int64_t>, std::less<>> sizes;  // by topic and partition

  // -1 without such a log.
  std::int64_t size_of(const PartitionName& partition) const;
};
using DiskReports = std::map<NodeId, DiskReport>;

DiskReport read_disk_report(const messages::DescribeLogDirsResponse& response, Instant now);

// Fills in disks, sizes and traffic. A broker without a report in `latest` counts as down. `earlier` may be empty.
void apply_reports(Cluster& cluster, const DiskReports& latest, const DiskReports& earlier);

}  // namespace highwater::balance
