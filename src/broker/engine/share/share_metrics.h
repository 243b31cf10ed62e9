// What the share partitions of one core count. Used on that core; a scrape copies it.
// Kafka: ShareGroupMetrics, SharePartitionMetrics, BrokerTopicMetrics.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "broker/machines/share/dead_letters.h"
#include "common/foundation/metrics/histogram.h"

namespace highwater::engine {

// A request counts once per partition.
struct ShareTraffic {
  std::uint64_t fetches = 0;
  std::uint64_t failed_fetches = 0;
  std::uint64_t acknowledgements = 0;
  std::uint64_t failed_acknowledgements = 0;
};

struct DeadLetterCounters {
  std::uint64_t records = 0;
  std::uint64_t missing_copies = 0;  // of those records
  std::uint64_t produces = 0;
  std::uint64_t failed_produces = 0;
};

// Per core. Further groups are counted together, under an empty name.
inline constexpr std::size_t dead_letter_groups_max = 1000;

struct ShareCounters {
  ShareTraffic traffic;
  std::array<std::uint64_t, 5> acknowledged_records{};  // by share::AckType
  metrics::Histogram load_time;
  std::map<std::string, DeadLetterCounters> dead_letters;  // by group

  ShareCounters& operator+=(const ShareCounters& other) {
    traffic.fetches += other.traffic.fetches;
    traffic.failed_fetches += other.traffic.failed_fetches;
    traffic.acknowledgements += other.traffic.acknowledgements;
    traffic.failed_acknowledgements += other.traffic.failed_acknowledgements;
    for (std::size_t i = 0; i < acknowledged_records.size(); ++i)
      acknowledged_records[i] += other.acknowledged_records[i];
    load_time += other.load_time;
    for (const auto& [group, added] : other.dead_letters) {
      DeadLetterCounters& sum = dead_letters[group];
      sum.records += added.records;
      sum.missing_copies += added.missing_copies;
      sum.produces += added.produces;
      sum.failed_produces += added.failed_produces;
    }
    return *this;
  }
};

struct SharePartitionSample {
  std::int64_t records_in_flight = 0;
  std::size_t ranges = 0;
  std::uint64_t expired_locks = 0;  // in records
  std::int64_t records_archiving = 0;
  share::DeadLetterObstacle obstacle = share::DeadLetterObstacle::none;
};

struct ShareSessionSample {
  std::size_t sessions = 0;
  std::size_t partitions = 0;
  std::uint64_t evictions = 0;
};

}  // namespace highwater::engine
