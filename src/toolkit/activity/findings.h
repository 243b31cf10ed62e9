// Tells what stands out in the brokers' report of client activity. Pure. docs/cluster/top.md lists the thresholds,
// which leave room for an ordinary day: many clients that start at once, one busy application, a single slow request.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "common/protocol/activity/report.h"

namespace highwater::activity {

struct Finding {
  std::string kind;  // such as "flood"
  std::string text;  // names the culprit; without control characters
  std::string remedy;
};

using PartitionCounts = std::map<std::string, std::size_t>;  // by topic

std::vector<Finding> find_outliers(const Report& report, const PartitionCounts& partition_counts);
// Those of them that are about clients of removed protocol versions.
std::vector<Finding> find_refused_clients(const Report& report);

}  // namespace highwater::activity
