// Names and writes the values of a Snapshot. Runs on an HTTP thread. A cluster-wide value of kafka_exporter comes from
// exactly one broker, so that sums over all nodes are right. The snapshot must last until Report::send() returns.
#pragma once

#include "broker/node/monitoring/offset_history.h"
#include "broker/node/monitoring/report.h"
#include "broker/node/monitoring/snapshot.h"
#include "common/foundation/base/memory_gauge.h"

namespace highwater::node::monitoring {

inline bool has_preferred_leader(const metadata::PartitionImage& partition) {
  return !partition.replicas.empty() && partition.leader == partition.replicas.front();
}

// Every node.
void write_network_metrics(const Snapshot& node, Report& out);
void write_allocations(Report& out);
void write_memory_metrics(const Snapshot& node, const MemoryGauge& memory, Report& out);
void write_raft_metrics(const engine::QuorumMetrics& quorum, Report& out);

void write_controller_metrics(const Snapshot& node, WallTime now, Report& out);

// Brokers.
void write_broker_metrics(const Snapshot& node, NodeId self, Report& out);
void write_repair_metrics(const std::vector<engine::RepairCounters>& cores, Report& out);
void write_schema_metrics(const SchemaSample& schemas, Report& out);
void write_tiering_metrics(const Snapshot& node, Report& out);
void write_share_partition_metrics(const Snapshot& node, Report& out);
using OffsetHistories = std::map<TopicPartition, OffsetHistory>;
void write_group_metrics(const Snapshot& node, OffsetHistories& histories, Instant now, Report& out);

}  // namespace highwater::node::monitoring
