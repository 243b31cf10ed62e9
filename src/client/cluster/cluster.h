// What a client knows of a cluster: brokers, topics, leaders, and one open channel per broker. Shared by the producers,
// consumers and admin calls of one client; all on one reactor, which it must not outlive. Nothing is retried here.
//
// With a SharedCluster, the channels of channel(), open_channel() and any_channel() are borrowed: see ConnectionPool.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster/connections.h"
#include "client/cluster/errors.h"
#include "common/foundation/base/ids.h"
#include "common/io/reactor.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::client {

struct ClusterOptions {
  std::vector<io::Address> bootstrap;
  link::ChannelOptions channel;
  enum class Creation : std::uint8_t { allowed, forbidden } auto_create = Creation::allowed;
  // Whom the bootstrap list names. Controllers know each other, and no topics (KIP-919).
  enum class Nodes : std::uint8_t { brokers, controllers } nodes = Nodes::brokers;
  Duration metadata_age_max = Duration::from_seconds(300);
  // After a failed attempt to connect, further attempts to that address fail at once for this long.
  Duration reconnect_backoff_min = {};
  Duration reconnect_backoff_max = {};
  // The client returns to the bootstrap list when no known broker is reachable, when a broker demands it, and after
  // this long without metadata (KIP-899, KIP-1102). Empty: never.
  std::optional<Duration> rebootstrap_after = Duration::from_seconds(300);
  // Equal for clients whose connections are interchangeable: the same cluster, credentials and connection settings.
  // Empty: the client shares nothing, so that its first request proves its credentials.
  std::string identity = {};
};

struct PartitionLeader {
  NodeId node = no_node;  // no_node: nobody leads it now
  Epoch epoch = no_epoch;
};

struct TopicFacts {
  api::ErrorCode error = api::ErrorCode::none;
  Uuid id;
  std::vector<PartitionLeader> partitions;  // by index
  bool is_internal = false;
  Instant updated = {};
  std::uint64_t connection_failures = 0;                              // of the cluster, when the metadata was requested
  std::shared_ptr<std::vector<PartitionLeader>> shared_leaders = {};  // the latest that any client has seen for `id`
};

// What the clients with one identity on one reactor have in common. A client on its own has one without a pool.
struct SharedCluster {
  struct Reconnect {
    std::int32_t failures = 0;
    Instant not_before;
    ClientError error;
  };

  std::map<NodeId, io::Address> brokers;
  std::map<NodeId, std::string> racks;  // of the brokers that have one
  NodeId controller = no_node;
  std::string cluster_id;
  std::map<Uuid, std::weak_ptr<std::vector<PartitionLeader>>> leaders;  // by topic id
  std::size_t sweep_leaders_at = 0;
  std::map<std::pair<std::string, std::uint16_t>, Reconnect> reconnects;
  Instant rebootstrap_at = Instant::never();
  std::unique_ptr<ConnectionPool> pool;
  link::Security security;  // one TLS context and one token for all
};

// For the clients whose options have the same identity as these.
std::shared_ptr<SharedCluster> share_cluster(io::Reactor& reactor, const ClusterOptions& options);

class Cluster {
 public:
  Cluster(io::Reactor& reactor, ClusterOptions options, std::shared_ptr<SharedCluster> shared = nullptr);
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  io::Reactor& reactor() { return *reactor_; }
  const ClusterOptions& options() const { return options_; }
  const std::map<NodeId, io::Address>& brokers() const { return shared_->brokers; }
  const std::map<NodeId, std::string>& racks() const { return shared_->racks; }
  void set_auto_create(ClusterOptions::Creation creation) { options_.auto_create = creation; }
  NodeId controller() const { return shared_->controller; }
  const std::string& cluster_id() const { return shared_->cluster_id; }

  // What the last refresh said about a topic; null when it was never asked for. A topic that was said not to exist has
  // its error.
  const TopicFacts* topic(const std::string& name) const;
  // From the last refresh, or from that of another client if it saw a later epoch.
  std::optional<PartitionLeader> leader(const std::string& topic, std::int32_t partition) const;
  void forget_topic(const std::string& name) { topics_.erase(name); }
  const std::map<std::string, TopicFacts>& topics() const { return topics_; }
  // True if the topic was never loaded, if metadata_age_max has passed, or if a connection has failed since.
  bool metadata_is_stale(const std::string& topic) const;

  // Asks any broker for the brokers and these topics (none: only brokers).
  io::Task<ClientResult<void>> refresh(std::vector<std::string> topics);
  // The same, but no broker creates a missing topic for it.
  io::Task<ClientResult<void>> refresh_existing(std::vector<std::string> topics);
  // Loads all topics, and forgets those that no longer exist.
  io::Task<ClientResult<void>> refresh_all();
  // The open channel to a broker; dials when there is none.
  io::Task<ClientResult<std::shared_ptr<link::Channel>>> channel(NodeId node);
  // Null when there is none.
  std::shared_ptr<link::Channel> open_channel(NodeId node) const;
  // A second connection to the same broker, for fetches alone: whatever is asked behind a long poll waits for its end.
  io::Task<ClientResult<std::shared_ptr<link::Channel>>> fetch_channel(NodeId node);
  // To any broker: one that is connected, else the known brokers, else the bootstrap list, in turn.
  io::Task<ClientResult<std::shared_ptr<link::Channel>>> any_channel();
  // A new connection that only the caller uses.
  io::Task<ClientResult<std::shared_ptr<link::Channel>>> dedicated_channel(io::Address address);
  // For requests that must not wait for the client's others, nor delay them. The cluster must outlive the result.
  std::unique_ptr<Connections> separate_connections();
  io::Task<ClientResult<std::shared_ptr<link::Channel>>> dial(Connections& connections, io::Address address);
  // Closes every connection, except those that are free for other clients.
  void disconnect();

 private:
  using Dialled = ClientResult<std::shared_ptr<link::Channel>>;
  using TopicNames = std::optional<std::vector<std::string>>;  // empty: all topics

  io::Task<ClientResult<void>> load_metadata(TopicNames topics, ClusterOptions::Creation creation);
  void store(const messages::MetadataResponse& response, std::uint64_t connection_failures);
  void share_leaders(TopicFacts& facts);
  void rebootstrap();
  io::Task<ClientResult<void>> refresh_controllers();

  io::Reactor* reactor_;
  ClusterOptions options_;
  std::shared_ptr<SharedCluster> shared_;
  std::map<std::string, TopicFacts> topics_;
  Connections peers_;
  Connections fetched_from_;
  std::size_t next_candidate_ = 0;
};

}  // namespace highwater::client
