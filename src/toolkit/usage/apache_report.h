// The report on topics for a cluster of Apache's Connect workers, from their statuses, configurations and tracked
// topics.
#pragma once

#include <set>
#include <string>

#include "toolkit/service_client/connect_clusters.h"
#include "toolkit/usage/map/dependent.h"

namespace highwater::usage {

// It names only `topics`. The keys of a Java plugin are unknown, so it errs towards a use. Blocks.
Result<Report> apache_report(const services::ConnectCluster& cluster, const std::set<std::string>& topics);

}  // namespace highwater::usage
