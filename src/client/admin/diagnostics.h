// Admin calls that read what only Highwater's nodes report: client activity, recent log lines and metrics.
//
// Each asks all unfenced brokers concurrently (the controllers, if the client was bootstrapped with them), and fails
// only if it cannot list them. A node's error is_unsupported() for Apache Kafka and Highwater 1.1.0, and is
// LinkError::timed_out if the node has not responded within `timeout`.
#pragma once

#include "client/admin/client.h"
#include "common/protocol/activity/report.h"

namespace highwater::client::admin {

struct ClusterActivity {
  activity::Report total;  // of the nodes that responded
  Results<NodeId, activity::Report> nodes;
};

// Covers the last `window`, up to activity::window_max, and up to five seconds more. Needs DESCRIBE on the cluster.
io::Task<Result<ClusterActivity>> describe_activity(Client client, Duration window,
                                                    Duration timeout = Duration::from_seconds(2));

struct NodeDiagnostics {
  std::string version;
  std::string log;      // recent lines, oldest first, without the request log
  std::string metrics;  // in Prometheus's text format
};

// Needs ALTER on the cluster, because logs and metrics name every topic, group and user.
io::Task<Result<Results<NodeId, NodeDiagnostics>>> describe_diagnostics(Client client,
                                                                        Duration timeout = Duration::from_seconds(5));

}  // namespace highwater::client::admin
