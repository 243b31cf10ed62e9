// The consumers of API v2 by group and name. Each belongs to the principal who created it, and logs in with the
// credentials of that user's latest request for it. Thread-safe.
#pragma once

#include <atomic>
#include <compare>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "rest/consumer_instance.h"

namespace highwater::auth {
class RenewableLogin;
}

namespace highwater::rest {

using ConsumerPtr = std::shared_ptr<ConsumerInstance>;

class ConsumerInstances {
 public:
  static constexpr const char* creation_members =
      "id name format auto.offset.reset auto.commit.enable fetch.min.bytes consumer.request.timeout.ms";

  // Reads the consumer.* keys.
  ConsumerInstances(services::Context& context, ClientPool& clients);

  // These take the group and the name from the request's path. create() returns the name.
  Outcome<std::string> create(const http::Request& request, const Json& body);
  Outcome<ConsumerPtr> find(const http::Request& request);
  Outcome<void> remove(const http::Request& request);
  // With the caller's credentials. Null if the embedding has no schemas.
  Outcome<std::shared_ptr<serde::Registry>> registry_for(const http::Request& request, Embedding embedding);

  std::size_t max_response_bytes() const { return max_response_bytes_; }
  void count_records(std::size_t records) { consumed_records_ += records; }
  // Whether there is memory for a subscription or assignment whose request has that size.
  Outcome<void> admit_names(std::size_t bytes);
  // Of the consumers that no request is using.
  void drop_prefetched();
  // Blocks until the consumers have left their groups.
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
    std::shared_ptr<auth::RenewableLogin> login;  // null if the consumer has the service's credentials
    std::string user_id;                          // of the credentials in `login`
    // Empty for a token: it expires, and the consumer then waits for the next one.
    std::string password_authorization;
  };
  Outcome<void> check_limits(const services::User& user) const;  // needs the lock
  Outcome<Entry> open(const http::Request& request, Fields& fields);
  // Closes the idle consumers and those whose password is refused. Returns the time until the next check.
  kafka::Milliseconds close_expired();
  std::set<std::string> refused_passwords();

  services::Context& context_;
  ClientPool& clients_;
  kafka::Config config_;
  std::string name_prefix_;
  Duration request_timeout_;
  Duration idle_limit_;
  std::size_t prefetch_bytes_;
  std::size_t max_response_bytes_;
  std::size_t max_instances_;
  std::size_t max_instances_per_user_;
  std::atomic<std::uint64_t> consumed_records_ = 0;
  std::mutex mutex_;
  std::map<Key, Entry> instances_;
  kafka::Task expiry_;  // last: its step uses the other members
};

}  // namespace highwater::rest
