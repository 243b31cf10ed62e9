// A copy of what this node's quorum member measures. Kafka: KafkaRaftMetrics, QuorumControllerMetrics.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "broker/engine/quorum/liveness/liveness_options.h"
#include "broker/engine/quorum/raft/controller_link.h"
#include "common/foundation/metrics/histogram.h"

namespace highwater::engine {

struct QuorumMetrics {
  std::string_view state;  // as Kafka names it
  bool is_active_controller = false;
  NodeId leader = no_node;
  NodeId vote = no_node;
  Epoch epoch = no_epoch;
  Offset high_watermark = no_offset;
  Offset log_end = no_offset;
  std::size_t tail_bytes = 0;  // of the metadata log
  std::int64_t appended_records = 0;
  std::int64_t fetched_records = 0;
  std::optional<Duration> last_election;
  RaftTraffic traffic;
  metrics::Histogram commit_latency;
  metrics::Histogram event_queue_time;
  metrics::Histogram event_processing_time;
  LivenessMetrics liveness;
};

}  // namespace highwater::engine
