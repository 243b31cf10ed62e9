// Gathers what the planner needs with admin requests only, so it works with Apache Kafka too.
#pragma once

#include <set>
#include <string>

#include "client/admin/replicas.h"
#include "client/admin/topics.h"
#include "common/foundation/json/json.h"
#include "common/machines/balance/disk_report.h"
#include "common/machines/balance/planner.h"

namespace highwater::balance {

namespace admin = client::admin;

// The logs of `partitions` on one broker, or all its logs if that is empty.
io::Task<admin::Result<DiskReport>> report_disks(admin::Client client, NodeId broker, admin::Partitions partitions);

struct Survey : Cluster {
  std::set<NodeId> brokers_with_hidden_logs;  // of topics that the caller may not describe
};

// Measures the traffic for the time of `sample`; not at all if that is zero. Fails if a running broker does not report
// its logs, because a plan would take it for down. Offline replicas are given up if their directory has failed or is
// full.
io::Task<admin::Result<Survey>> survey(admin::Client client, Duration sample);

// Fails with the reason if the brokers in `drained` cannot be emptied. Reassignments onto them count as cancelled.
Result<Plan> plan_with_drain(Survey cluster, const std::set<NodeId>& drained, std::int32_t disk_percent_max);

// Why the cluster is still not balanced after `plan`, and what to do. Empty if it is.
std::string shortfall_of(const Plan& plan, Cluster cluster);

// Its "partitions" are in the format of kafka-reassign-partitions, and at most `moves_max`.
Json to_json(const Plan& plan, std::size_t moves_max = SIZE_MAX);

// The assignment that a reassignment started from, and its target.
Move move_of(const admin::Partition& partition, const admin::Reassignment& reassignment);

std::set<NodeId> live_brokers(const admin::Metadata& metadata);
Partition partition_of(const std::string& topic, const admin::PartitionDescription& described,
                       const std::set<NodeId>& live);

// An error that balancing itself has found, and that no retry helps against.
std::unexpected<admin::Error> final_error(std::string message);

}  // namespace highwater::balance
