#include "client/admin/probes.h"

#include <utility>

#include "client/admin/call.h"
#include "client/consumer/list_offsets.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/messages/describe_cluster_request.h"
#include "common/protocol/messages/describe_cluster_response.h"
#include "common/protocol/messages/describe_quorum_request.h"
#include "common/protocol/messages/describe_quorum_response.h"
#include "common/protocol/messages/list_offsets_request.h"
#include "common/protocol/messages/list_offsets_response.h"

namespace highwater::client::admin {
namespace {

messages::ListOffsetsRequest end_offsets_request(std::span<const Partition> partitions, EndKind kind) {
  messages::ListOffsetsRequest request;
  request.replica_id = no_node;
  for (const auto& [topic, index] : partitions)
    topic_entry(request.topics, topic)
        .partitions.push_back(
            {.partition_index = index, .current_leader_epoch = no_epoch, .timestamp = latest_timestamp});
  request.isolation_level = std::to_underlying(kind);
  return request;
}

constexpr std::int8_t controller_endpoints = 2;

std::vector<std::string> strings_of(const std::vector<wire::Text>& texts) {
  std::vector<std::string> strings;
  strings.reserve(texts.size());
  for (const wire::Text& text : texts) strings.push_back(text.str());
  return strings;
}

Result<NodeReport> parse_node(const messages::DescribeClusterResponse& response, NodeId /*node*/) {
  NodeReport report{{.id = response.cluster_id.str(), .controller = response.controller_id}};
  for (const auto& one : response.brokers)
    report.cluster.nodes.push_back({one.broker_id, one.host.str(), one.port, from_wire(one.rack), one.is_fenced});
  if (response.node) {
    report.id = response.node->node_id;
    report.release = response.node->release.str();
    report.directory = response.node->metadata_directory_id;
    report.other_listeners = strings_of(response.node->listeners);
    report.other_quorums = strings_of(response.node->other_quorums);
    report.other_clusters = strings_of(response.node->other_clusters);
  }
  return unless_failed(response, std::move(report));
}

}  // namespace

io::Task<Result<PartitionErrors>> probe_leader(Client client, NodeId leader, std::span<const Partition> partitions) {
  const auto parse = [asked = partitions.size()](const auto& response, NodeId) -> Result<PartitionErrors> {
    PartitionErrors errors;
    std::size_t answered = 0;
    for (const auto& topic : response.topics) {
      answered += topic.partitions.size();
      for (const auto& one : topic.partitions)
        if (one.error_code != 0) errors[{topic.name.str(), one.partition_index}] = api::error_from_wire(one.error_code);
    }
    if (answered != asked) return malformed();
    return errors;
  };
  return call<messages::ListOffsetsResponse, PartitionErrors>(
      client, Target::node(leader), end_offsets_request(partitions, EndKind::high_watermark), parse);
}

io::Task<Result<std::map<Partition, Offset>>> probe_ends(Client client, NodeId leader,
                                                         std::span<const Partition> partitions, EndKind kind) {
  using Ends = std::map<Partition, Offset>;
  const auto parse = [](const auto& response, NodeId) -> Result<Ends> {
    Ends ends;
    for (const auto& topic : response.topics)
      for (const auto& one : topic.partitions)
        if (one.error_code == 0 && one.offset >= 0) ends[{topic.name.str(), one.partition_index}] = one.offset;
    return ends;
  };
  return call<messages::ListOffsetsResponse, Ends>(client, Target::node(leader), end_offsets_request(partitions, kind),
                                                   parse);
}

io::Task<Result<bool>> is_quorum_out_of_space(Client client) {
  messages::DescribeQuorumRequest request;
  request.include_faults = true;
  auto& topic = request.topics.emplace_back();
  topic.topic_name = api::cluster_metadata_topic;
  topic.partitions.emplace_back();
  const auto parse = [](const auto& response, NodeId) -> Result<bool> {
    if (const Status status = status_of(response); !status) return std::unexpected(status.error());
    if (response.topics.size() != 1 || response.topics[0].partitions.size() != 1) return malformed();
    const auto& partition = response.topics[0].partitions[0];
    return unless_failed(partition, partition.is_out_of_space);
  };
  return call<messages::DescribeQuorumResponse, bool>(client, Target::any_broker(), std::move(request), parse);
}

io::Task<Result<NodeReport>> describe_node(Client client, NodeId node) {
  using Response = messages::DescribeClusterResponse;
  messages::DescribeClusterRequest request;
  if (client.talks_to_controllers()) request.endpoint_type = controller_endpoints;
  request.include_fenced_brokers = !client.talks_to_controllers();
  request.include_node = true;
  auto report = co_await call<Response, NodeReport>(client, Target::node(node), request, parse_node);
  if (report || !report.error().is_unsupported()) co_return report;
  request.include_fenced_brokers = false;
  report = co_await call<Response, NodeReport>(client, Target::node(node), request, parse_node);
  co_return report;
}

io::Task<Result<std::vector<std::string>>> list_refused_stores(Client client, NodeId broker) {
  using Listeners = std::vector<std::string>;
  messages::DescribeClusterRequest request;
  if (client.talks_to_controllers()) request.endpoint_type = controller_endpoints;
  request.include_faults = true;
  const auto parse = [](const auto& response, NodeId) {
    return unless_failed(response, strings_of(response.listeners_with_refused_stores));
  };
  return call<messages::DescribeClusterResponse, Listeners>(client, Target::node(broker), std::move(request), parse);
}

}  // namespace highwater::client::admin
