// Admin calls about brokers, controllers, their APIs and the features of the cluster.
#pragma once

#include "client/admin/client.h"

namespace highwater::client::admin {

struct Node {
  NodeId id = no_node;
  std::string host;
  std::int32_t port = 0;
  std::optional<std::string> rack;
  bool is_fenced = false;
};

struct ClusterDescription {
  std::string id;
  NodeId controller = no_node;
  std::vector<Node> nodes;  // the controllers, if the client was bootstrapped with controllers
};
enum class FencedBrokers : std::uint8_t { omit, include };

io::Task<Result<ClusterDescription>> describe_cluster(Client client, FencedBrokers fenced = FencedBrokers::omit);

io::Task<Status> unregister_broker(Client client, NodeId broker);
// KIP-1312.
io::Task<Status> unregister_controller(Client client, NodeId controller);

struct VersionRange {
  std::int16_t lowest = 0;
  std::int16_t highest = 0;
};
using FeatureLevels = std::map<std::string, std::int16_t>;

struct NodeVersions {
  std::map<std::int16_t, VersionRange> apis;  // by API key
  std::map<std::string, VersionRange> supported_features;
  FeatureLevels finalized_features;
  std::int64_t finalized_epoch = -1;
};

// no_node: any node.
io::Task<Result<NodeVersions>> describe_versions(Client client, NodeId node = no_node);

struct FeatureUpdate {
  enum class Kind : std::int8_t { upgrade = 1, safe_downgrade = 2, unsafe_downgrade = 3 };  // as on the wire
  FeatureLevels levels;
  Kind kind = Kind::upgrade;
  bool validate_only = false;
};

io::Task<Results<std::string>> update_features(Client client, const FeatureUpdate& update);

struct Endpoint {
  std::string listener;
  std::string host;
  std::uint16_t port = 0;
};

struct QuorumReplica {
  NodeId id = no_node;
  Uuid directory;
  Offset log_end_offset = no_offset;
  std::int64_t last_fetch_timestamp = -1;
  std::int64_t last_caught_up_timestamp = -1;
};

struct QuorumDescription {
  NodeId leader = no_node;
  Epoch epoch = no_epoch;
  Offset high_watermark = no_offset;
  std::vector<QuorumReplica> voters;
  std::vector<QuorumReplica> observers;
  std::map<NodeId, std::vector<Endpoint>> endpoints;
};

io::Task<Result<QuorumDescription>> describe_quorum(Client client);

io::Task<Status> add_voter(Client client, NodeId voter, Uuid directory, const std::vector<Endpoint>& endpoints);

io::Task<Status> remove_voter(Client client, NodeId voter, Uuid directory);

}  // namespace highwater::client::admin
