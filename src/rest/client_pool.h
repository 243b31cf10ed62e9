// Opens a UserClient at a user's first request and closes it when it has been idle. Thread-safe.
#pragma once

#include <map>
#include <mutex>
#include <string>

#include "rest/user_client.h"
#include "service/host/service.h"

namespace highwater::rest {

class ClientPool {
 public:
  // Reads the keys of the producer, the admin client and the registry client.
  explicit ClientPool(services::Context& context);

  Outcome<ClientPtr> client_of(const http::Request& request);
  // The same for a request that writes to the topic: its permission is checked before any schema is registered.
  Outcome<ClientPtr> writer_of(const http::Request& request, const std::string& topic);
  // Those that have not been used for that long.
  void close_idle(Duration idle_time);
  // Ends the calls to the registry, for shutdown.
  void cancel();
  void write_metrics(metrics::TextWriter& out);

 private:
  struct Entry {
    ClientPtr client;
    Instant last_used;
    std::string principal;  // who may have several credentials

    bool is_unused() const { return client.use_count() == 1 && !client->is_producing(); }
  };
  void read_registry_settings(services::Context& context);
  Outcome<ClientPtr> open(const http::Request& request, const services::User& user);
  // Of that principal, or of anybody if it is empty. Null if all are in use.
  ClientPtr remove_least_recent(std::string_view principal);

  kafka::Runtime runtime_;
  UserClient::Options options_;
  std::string registry_urls_;
  http::ClientOptions registry_http_;
  std::size_t max_users_;
  ProduceCounters counters_;
  std::mutex mutex_;
  std::map<std::string, Entry> clients_;  // by User::id()
};

}  // namespace highwater::rest
