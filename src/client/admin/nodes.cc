#include "client/admin/nodes.h"

#include "client/admin/call.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/messages/add_raft_voter_request.h"
#include "common/protocol/messages/add_raft_voter_response.h"
#include "common/protocol/messages/api_versions_request.h"
#include "common/protocol/messages/api_versions_response.h"
#include "common/protocol/messages/describe_cluster_request.h"
#include "common/protocol/messages/describe_cluster_response.h"
#include "common/protocol/messages/describe_quorum_request.h"
#include "common/protocol/messages/describe_quorum_response.h"
#include "common/protocol/messages/remove_raft_voter_request.h"
#include "common/protocol/messages/remove_raft_voter_response.h"
#include "common/protocol/messages/unregister_broker_request.h"
#include "common/protocol/messages/unregister_broker_response.h"
#include "common/protocol/messages/unregister_controller_request.h"
#include "common/protocol/messages/unregister_controller_response.h"
#include "common/protocol/messages/update_features_request.h"
#include "common/protocol/messages/update_features_response.h"

namespace highwater::client::admin {

io::Task<Result<ClusterDescription>> describe_cluster(Client client, FencedBrokers fenced) {
  constexpr std::int8_t brokers = 1, controllers = 2;
  messages::DescribeClusterRequest request;
  request.endpoint_type = client.talks_to_controllers() ? controllers : brokers;
  request.include_fenced_brokers = fenced == FencedBrokers::include;
  const auto parse = [](const auto& response, NodeId) {
    ClusterDescription cluster{.id = response.cluster_id.str(), .controller = response.controller_id};
    for (const auto& node : response.brokers)
      cluster.nodes.push_back({node.broker_id, node.host.str(), node.port, from_wire(node.rack), node.is_fenced});
    return unless_failed(response, std::move(cluster));
  };
  return call<messages::DescribeClusterResponse, ClusterDescription>(client, Target::any_broker(), request, parse);
}

io::Task<Status> unregister_broker(Client client, NodeId broker) {
  return call<messages::UnregisterBrokerResponse>(client, Target::any_broker(),
                                                  messages::UnregisterBrokerRequest{.broker_id = broker});
}

io::Task<Status> unregister_controller(Client client, NodeId controller) {
  return call<messages::UnregisterControllerResponse>(
      client, Target::any_broker(), messages::UnregisterControllerRequest{.controller_id = controller});
}

io::Task<Result<NodeVersions>> describe_versions(Client client, NodeId node) {
  messages::ApiVersionsRequest request;
  request.client_software_name = "highwater";
  request.client_software_version = "4.4";
  const auto parse = [](const auto& response, NodeId) {
    NodeVersions versions{.finalized_epoch = response.finalized_features_epoch};
    for (const auto& one : response.api_keys) versions.apis[one.api_key] = {one.min_version, one.max_version};
    for (const auto& one : response.supported_features)
      versions.supported_features[one.name.str()] = {one.min_version, one.max_version};
    for (const auto& one : response.finalized_features)
      versions.finalized_features[one.name.str()] = one.max_version_level;
    return unless_failed(response, std::move(versions));
  };
  return call<messages::ApiVersionsResponse, NodeVersions>(client, Target::node(node), std::move(request), parse);
}

io::Task<Results<std::string>> update_features(Client client, const FeatureUpdate& update) {
  const auto build = [update](const std::set<std::string>& pending) {
    messages::UpdateFeaturesRequest request;
    request.validate_only = update.validate_only;
    for (const std::string& name : pending)
      request.feature_updates.push_back({.feature = name,
                                         .max_version_level = update.levels.at(name),
                                         .upgrade_type = std::to_underlying(update.kind)});
    return request;
  };
  const auto parse = [update](const auto& response, NodeId) {
    // Since Kafka 4.0 the update is atomic, and the response has no result per feature.
    Results<std::string> results;
    for (const auto& [name, level] : update.levels) results[name] = status_of(response);
    for (const auto& one : response.results)
      if (const Status status = status_of(one); !status) results[one.feature.str()] = status;
    return results;
  };
  return call_batch<messages::UpdateFeaturesResponse>(client, Target::controller(), keys_of(update.levels), build,
                                                      parse);
}

io::Task<Result<QuorumDescription>> describe_quorum(Client client) {
  messages::DescribeQuorumRequest request;
  auto& topic = request.topics.emplace_back();
  topic.topic_name = api::cluster_metadata_topic;
  topic.partitions.emplace_back();
  const auto parse = [](const auto& response, NodeId) -> Result<QuorumDescription> {
    if (const Status status = status_of(response); !status) return std::unexpected(status.error());
    if (response.topics.size() != 1 || response.topics[0].partitions.size() != 1) return malformed();
    const auto& partition = response.topics[0].partitions[0];
    const auto convert = [](const auto& states) {
      std::vector<QuorumReplica> replicas;
      for (const auto& one : states)
        replicas.push_back({one.replica_id, one.replica_directory_id, one.log_end_offset, one.last_fetch_timestamp,
                            one.last_caught_up_timestamp});
      return replicas;
    };
    QuorumDescription quorum{partition.leader_id, partition.leader_epoch, partition.high_watermark,
                             convert(partition.current_voters), convert(partition.observers)};
    for (const auto& node : response.nodes)
      for (const auto& one : node.listeners)
        quorum.endpoints[node.node_id].push_back({one.name.str(), one.host.str(), one.port});
    return unless_failed(partition, std::move(quorum));
  };
  return call<messages::DescribeQuorumResponse, QuorumDescription>(client, Target::any_broker(), std::move(request),
                                                                   parse);
}

io::Task<Status> add_voter(Client client, NodeId voter, Uuid directory, const std::vector<Endpoint>& endpoints) {
  messages::AddRaftVoterRequest request;
  request.cluster_id.reset();
  request.voter_id = voter;
  request.voter_directory_id = directory;
  for (const Endpoint& one : endpoints) request.listeners.push_back({one.listener, one.host, one.port});
  client.options.operation_timeout = client.options.call_timeout;  // the voter has to catch up first
  return call<messages::AddRaftVoterResponse>(client, Target::any_broker(), std::move(request));
}

io::Task<Status> remove_voter(Client client, NodeId voter, Uuid directory) {
  messages::RemoveRaftVoterRequest request;
  request.cluster_id.reset();
  request.voter_id = voter;
  request.voter_directory_id = directory;
  return call<messages::RemoveRaftVoterResponse>(client, Target::any_broker(), std::move(request));
}

}  // namespace highwater::client::admin
