// What clients have done recently, as a node reports it (docs/dev/formats/wire.md#client-activity). Counts are totals
// over `Report::window`. Names are the clients' own text: escape them before they reach a terminal or a page.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"

namespace highwater::activity {

inline constexpr Duration window_max = Duration::from_seconds(60);
// Not counting the waits that a client asks for (a long poll, a rebalance), or a quota's pause.
inline constexpr Duration slow_request_time = Duration::from_ms(500);

struct ClientKey {
  std::string user;     // "User:alice"
  std::string address;  // without the port
  std::string client_id;
  // The sum of clients that did not fit into the report. Its client id is empty; so are the user and the address if
  // there were too many of those too.
  bool is_others = false;

  auto operator<=>(const ClientKey&) const = default;
};

struct PartitionKey {
  std::string topic;
  std::int32_t index = 0;

  auto operator<=>(const PartitionKey&) const = default;
};

// Without replication.
struct Traffic {
  std::uint64_t records_in = 0;
  std::uint64_t bytes_in = 0;
  std::uint64_t bytes_out = 0;
  std::uint64_t rejected_writes = 0;  // batches; routine errors such as a new leader do not count

  bool operator==(const Traffic&) const = default;
};

struct Membership {
  std::uint64_t joins = 0;   // as a new member; rejoining in a rebalance does not count
  std::uint64_t leaves = 0;  // announced by the member

  bool operator==(const Membership&) const = default;
};

// How a member's requests for its assignment have ended.
struct Rebalances {
  std::uint64_t completed = 0;    // SyncGroup requests that got it
  std::uint64_t interrupted = 0;  // those that the next rebalance ended
  std::uint64_t oversized = 0;    // those, and the newer protocols' heartbeats, whose record was too large

  bool operator==(const Rebalances&) const = default;
};

struct Counters {
  std::uint64_t requests = 0;
  std::uint64_t bytes_in = 0;   // of requests
  std::uint64_t bytes_out = 0;  // of responses
  std::uint64_t records_in = 0;
  std::uint64_t rejected_writes = 0;
  std::uint64_t new_connections = 0;
  std::uint64_t new_producer_ids = 0;  // successful InitProducerId requests
  std::uint64_t throttled_ms = 0;
  std::uint64_t slow_requests = 0;

  bool operator==(const Counters&) const = default;
};

// The maps are bounded, and keep their largest entries.
struct Client {
  std::string software;  // "librdkafka 2.6.0", or empty
  bool is_node = false;  // a broker or controller, such as a follower
  Counters counters;
  std::map<std::string, std::uint64_t> requests;  // by API, "Produce"
  std::map<std::string, std::uint64_t> errors;    // by name, "INVALID_RECORD"; routine ones too
  std::map<std::string, Traffic> topics;
  std::map<PartitionKey, Traffic> partitions;
  std::map<std::string, Membership> groups;
  std::map<std::string, Rebalances> rebalances;  // by group

  bool operator==(const Client&) const = default;
};

// The phases add up to `total`.
struct SlowRequest {
  NodeId node = no_node;
  WallTime time;  // of its end
  ClientKey client;
  std::string api;
  PartitionKey partition;  // the slowest of a Produce; otherwise, or if hidden, the topic is empty
  Duration total;
  Duration queue;             // behind other requests of its connection
  Duration disk;              // until the leader had the records on its disk
  Duration replication;       // from then until the followers had them
  NodeId follower = no_node;  // the last of those
  Duration processing;        // the rest of the node's time
  Duration network;           // receiving the request and sending the response

  bool operator==(const SlowRequest&) const = default;
};

// A broker that its cgroup's CPU quota has stopped for that part of five seconds in the last minute.
struct ThrottledBroker {
  NodeId node = no_node;
  std::int32_t percent = 0;

  bool operator==(const ThrottledBroker&) const = default;
};
// Less is not reported.
inline constexpr std::int32_t throttled_percent_min = 20;

struct Report {
  Duration window;
  std::vector<ThrottledBroker> throttled_brokers = {};
  std::map<ClientKey, Client> clients;
  std::map<PartitionKey, Traffic> partitions;  // the busiest
  std::vector<SlowRequest> slow_requests;      // a sample, newest first
  bool has_hidden_names = false;               // topics or groups that the reader may not describe were left out

  bool operator==(const Report&) const = default;
};

inline double per_second(std::uint64_t count, Duration window) {
  return window.nanoseconds > 0 ? static_cast<double>(count) * 1e9 / static_cast<double>(window.nanoseconds) : 0;
}

Traffic& operator+=(Traffic& sum, const Traffic& other);
Membership& operator+=(Membership& sum, const Membership& other);
Rebalances& operator+=(Rebalances& sum, const Rebalances& other);
Counters& operator+=(Counters& sum, const Counters& other);
Client& operator+=(Client& sum, const Client& other);
// The window of the sum is the longer one.
Report& operator+=(Report& sum, const Report& other);

}  // namespace highwater::activity
