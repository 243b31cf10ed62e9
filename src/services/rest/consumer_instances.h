// The consumers of API v2 by group and name. Each belongs to the user who created it. Thread-safe.
#pragma once

#include <atomic>
#include <compare>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "services/rest/consumer_instance.h"

namespace highwater::rest {

using ConsumerPtr = std::shared_ptr<ConsumerInstance>;

class ConsumerInstances {
 public:
  // Reads the consumer.* keys.
  ConsumerInstances(services::Context& context, ClientPool& clients);

  // These take the group and the name from the request's path. create() returns the name.
  Outcome<std::string> create(const http::Request& request, const Json& body);
  Outcome<ConsumerPtr> find(const http::Request& request);
  Outcome<void> remove(const http::Request& request);

  std::size_t max_response_bytes() const { return max_response_bytes_; }
  void count_records(std::size_t records) { consumed_records_ += records; }
  // Both block until the consumers have left their groups.
  void close_expired();
  void close_all();
  void write_metrics(metrics::TextWriter& out);

 private:
  struct Key {
    std::string owner;
    std::string group;
    std::string name;

    auto operator<=>(const Key&) const = default;
  };
  struct Entry {
    ConsumerPtr consumer;
    Instant last_used;
    std::string principal;  // the same for all tokens of a user
  };
  Outcome<void> check_limits(const services::User& user) const;  // needs the lock
  Outcome<ConsumerPtr> open(const http::Request& request, Fields& fields);

  ClientPool& clients_;
  Logger log_;
  kafka::Config config_;
  std::string name_prefix_;
  Duration request_timeout_;
  Duration idle_limit_;
  std::size_t max_response_bytes_;
  std::size_t max_instances_;
  std::size_t max_instances_per_user_;
  std::atomic<std::uint64_t> consumed_records_ = 0;
  std::mutex mutex_;
  std::map<Key, Entry> instances_;
};

}  // namespace highwater::rest
