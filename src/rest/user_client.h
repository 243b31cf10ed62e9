// The connections of one user: a producer, an admin client and a registry client. Thread-safe.
#pragma once

#include <highwater/client.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "rest/schema_cache.h"

namespace highwater::rest {

inline constexpr std::int32_t any_partition = -1;

struct MessageHeader {
  std::string key;
  std::optional<std::string> value;
};

// A record to produce that owns its bytes.
struct Message {
  std::string topic;
  std::int32_t partition = any_partition;
  std::int64_t timestamp = 0;
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::vector<MessageHeader> headers;

  std::size_t payload_bytes() const { return (key ? key->size() : 0) + (value ? value->size() : 0); }
  // With the headers and an estimate of the framing.
  std::size_t memory_bytes() const;
  // What a request reserves for it: the message, its copy in a batch, its result and its entry in the response.
  std::size_t request_bytes() const { return 1200 + topic.size() + 2 * memory_bytes() + 128 * headers.size(); }
};

using Stored = kafka::Delivered;
// One result for each record, in their order. After the outer error, nothing was sent.
using Deliveries = Outcome<std::vector<Outcome<Stored>>>;

// Shared by all users.
struct ProduceCounters {
  std::size_t max_pending_bytes = 0;
  std::atomic<std::size_t> pending_bytes = 0;  // memory of the records that wait for a broker
  std::atomic<std::uint64_t> records = 0;
  std::atomic<std::uint64_t> bytes = 0;
  std::atomic<std::uint64_t> failures = 0;
};

class UserClient {
 public:
  struct Options {
    kafka::Config producer;
    kafka::Config admin;
    std::shared_ptr<serde::Registry> registry;
    SchemaCache::Options schemas;
  };
  using OnDeliveries = std::function<void(const Deliveries&)>;

  static Outcome<std::shared_ptr<UserClient>> open(const Options& options, const kafka::Runtime& runtime,
                                                   ProduceCounters& counters);
  UserClient(const Options& options, kafka::Producer producer, kafka::Admin admin, ProduceCounters& counters);
  ~UserClient();

  // Never blocks. The records are for one topic. `done` runs on a shared event loop, or here if too many records
  // are waiting. It must not wait, and must not own this client.
  void produce(std::vector<Message> records, kafka::BadRecord policy, OnDeliveries done);
  bool is_producing() const { return pending_ > 0; }

  const kafka::Admin& admin() const { return admin_; }
  SchemaCache& schemas() { return schemas_; }

 private:
  SchemaCache schemas_;
  ProduceCounters& counters_;
  std::atomic<std::size_t> pending_ = 0;
  kafka::Admin admin_;
  kafka::Producer producer_;
};

using ClientPtr = std::shared_ptr<UserClient>;

}  // namespace highwater::rest
