// The broker that coordinates one group or one transactional id, on a connection that nothing else uses meanwhile: a
// join may wait there for minutes. The broker is looked up for the first question, and again after every sign that
// another broker coordinates the key now. On the cluster's reactor; the cluster must outlive it. Each question is asked
// once: the caller decides about the next time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/cluster/cluster.h"
#include "common/link/call.h"

namespace highwater::client {

// The numbers are those of FindCoordinator.
enum class CoordinatedKey : std::int8_t { group = 0, transactional_id = 1 };

struct CoordinatorNode {
  NodeId id = no_node;
  io::Address address;
};

// One FindCoordinator request to any broker.
io::Task<ClientResult<CoordinatorNode>> find_coordinator(Cluster& cluster, CoordinatedKey kind, std::string key);

class Coordinator {
 public:
  Coordinator(Cluster& cluster, CoordinatedKey kind, std::string key)
      : cluster_(&cluster), kind_(kind), key_(std::move(key)), connections_(cluster.separate_connections()) {}
  Coordinator(const Coordinator&) = delete;
  Coordinator& operator=(const Coordinator&) = delete;

  Cluster& cluster() { return *cluster_; }
  const std::string& key() const { return key_; }

  template <class Response, class Request>
  io::Task<ClientResult<link::Answered<Response>>> ask(Request request, link::CallOptions options) {
    auto channel = co_await connected();
    if (!channel.has_value()) co_return std::unexpected(channel.error());
    auto answer = co_await link::call<Response>(*channel, std::move(request), options);
    if (!answer.has_value()) {
      forget();
      co_return std::unexpected(ClientError::of(answer.error()));
    }
    co_return ClientResult<link::Answered<Response>>(std::move(*answer));
  }
  // Callers report the error code of every answer here: some codes say that another broker coordinates the key.
  void heard(api::ErrorCode code);
  // Hangs up.
  void forget();

  using Connected = ClientResult<std::shared_ptr<link::Channel>>;
  io::Task<Connected> connected();

 private:
  std::optional<io::Address> known_address() const;

  Cluster* cluster_;
  CoordinatedKey kind_;
  std::string key_;
  std::unique_ptr<Connections> connections_;
  std::weak_ptr<link::Channel> last_channel_;  // while it is open, its address is taken for the coordinator's
};

}  // namespace highwater::client
