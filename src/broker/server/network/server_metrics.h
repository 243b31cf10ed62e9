// What the listeners of one core measure. Used on that core only; a scrape copies it. Kafka: RequestMetrics,
// BrokerTopicStats.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "common/foundation/metrics/histogram.h"
#include "common/machines/metadata/image.h"
#include "common/protocol/api/error_code.h"

namespace highwater::server {

// Requests are classified by API key, except that the fetches of replicas are counted separately.
using RequestKind = std::uint8_t;
inline constexpr RequestKind follower_fetch_kind = 128;
inline constexpr RequestKind unknown_kind = 129;  // such as a raw SASL message
inline constexpr std::size_t request_kinds = 130;

// The phases of one request. Reading the clock that often is affordable only for a sample.
struct RequestTrace {
  static constexpr Duration interval = Duration::from_ms(1);  // per API and core

  std::size_t slot = 0;
  RequestKind kind = unknown_kind;
  Instant received;
  Instant started;
  Instant suspended = Instant::never();
  Instant completed;
  Instant released = Instant::never();
  std::size_t unsent_bytes = 0;  // up to the end of its response
};

struct RequestTimes {
  metrics::Histogram total;  // of every request, until its response is ready to be sent
  metrics::Histogram queue;
  metrics::Histogram local;
  metrics::Histogram remote;
  metrics::Histogram response_queue;
  metrics::Histogram send;
  Instant next_trace;

  RequestTimes& operator+=(const RequestTimes& other);
};

struct TopicTraffic {
  std::uint64_t records_in = 0;
  std::uint64_t bytes_in = 0;
  std::uint64_t bytes_out = 0;  // to consumers
  std::uint64_t produces = 0;   // a request counts once per partition
  std::uint64_t fetches = 0;
  std::uint64_t failed_produces = 0;
  std::uint64_t failed_fetches = 0;

  TopicTraffic& operator+=(const TopicTraffic& other) {
    records_in += other.records_in;
    bytes_in += other.bytes_in;
    bytes_out += other.bytes_out;
    produces += other.produces;
    fetches += other.fetches;
    failed_produces += other.failed_produces;
    failed_fetches += other.failed_fetches;
    return *this;
  }
};

// False for the errors that clients handle routinely, such as a new leader.
bool counts_as_failure(api::ErrorCode error);

struct ListenerCounters {
  std::uint64_t opened = 0;
  std::uint64_t closed = 0;
  Duration blocked;  // waiting for a connection quota
};

class ServerMetrics {
 public:
  // `image` is the handle that the core's publisher updates.
  ServerMetrics(Instant (*precise_clock)(), const metadata::ImageHandle& image) : clock(precise_clock), image_(image) {}

  RequestTimes& times(RequestKind kind) {
    if (!requests[kind]) requests[kind] = std::make_unique<RequestTimes>();
    return *requests[kind];
  }
  void record(const RequestTrace& trace, Instant sent);

  void add(const Uuid& topic, const TopicTraffic& traffic) {
    if (last_topic_ == nullptr || last_topic_->first != topic) select(topic);
    last_topic_->second += traffic;
    all_topics += traffic;
  }
  const std::map<Uuid, TopicTraffic>& topics() const { return topics_; }

  Instant (*const clock)();
  TopicTraffic all_topics;
  std::uint64_t replication_bytes_out = 0;
  std::array<std::unique_ptr<RequestTimes>, request_kinds> requests;
  std::map<std::pair<std::int16_t, api::ErrorCode>, std::uint64_t> errors;  // by API key
  std::map<std::string, ListenerCounters> listeners;

 private:
  void select(const Uuid& topic);

  const metadata::ImageHandle& image_;
  std::map<Uuid, TopicTraffic> topics_;
  std::pair<const Uuid, TopicTraffic>* last_topic_ = nullptr;
};

}  // namespace highwater::server
