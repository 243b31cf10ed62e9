// What the share partitions of one core count. Used on that core; a scrape copies it.
// Kafka: ShareGroupMetrics, SharePartitionMetrics, BrokerTopicMetrics.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "common/foundation/metrics/histogram.h"

namespace highwater::engine {

// A request counts once per partition.
struct ShareTraffic {
  std::uint64_t fetches = 0;
  std::uint64_t failed_fetches = 0;
  std::uint64_t acknowledgements = 0;
  std::uint64_t failed_acknowledgements = 0;
};

struct ShareCounters {
  ShareTraffic traffic;
  std::array<std::uint64_t, 5> acknowledged_records{};  // by share::AckType
  metrics::Histogram load_time;

  ShareCounters& operator+=(const ShareCounters& other) {
    traffic.fetches += other.traffic.fetches;
    traffic.failed_fetches += other.traffic.failed_fetches;
    traffic.acknowledgements += other.traffic.acknowledgements;
    traffic.failed_acknowledgements += other.traffic.failed_acknowledgements;
    for (std::size_t i = 0; i < acknowledged_records.size(); ++i)
      acknowledged_records[i] += other.acknowledged_records[i];
    load_time += other.load_time;
    return *this;
  }
};

struct SharePartitionSample {
  std::int64_t records_in_flight = 0;
  std::size_t ranges = 0;
  std::uint64_t expired_locks = 0;  // in records
};

struct ShareSessionSample {
  std::size_t sessions = 0;
  std::size_t partitions = 0;
  std::uint64_t evictions = 0;
};

}  // namespace highwater::engine
