#include "client/consumer/list_offsets.h"

#include <utility>

#include "common/link/call.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/list_offsets_request.h"
#include "common/protocol/messages/list_offsets_response.h"

namespace highwater::client {
namespace {

using messages::ListOffsetsRequest;

// An older broker would take a special value for an ordinary timestamp.
bool supports_timestamp(const link::Channel& channel, std::int64_t timestamp) {
  constexpr std::int64_t max_timestamp = -3, earliest_local = -4, latest_tiered = -5, earliest_pending_upload = -6;
  const auto version = channel.version_of(api::ApiKey::list_offsets, 0, ListOffsetsRequest::highest_version);
  if (!version) return false;
  if (timestamp == max_timestamp) return api::list_offsets_knows_max_timestamp(*version);
  if (timestamp == earliest_local) return api::list_offsets_knows_local_log(*version);
  if (timestamp == latest_tiered) return api::list_offsets_knows_tiered(*version);
  return timestamp != earliest_pending_upload || api::list_offsets_knows_pending_upload(*version);
}

io::Task<void> list_on_leader(Cluster& cluster, NodeId node, ListOffsetsRequest request, ListedOffsets& results) {
  const auto fail_all = [&](const ClientError& error) {
    for (const auto& topic : request.topics)
      for (const auto& partition : topic.partitions)
        results[{topic.name.str(), partition.partition_index}] = std::unexpected(error);
  };
  auto channel = co_await cluster.channel(node);
  if (!channel) co_return fail_all(channel.error());
  if (!supports_timestamp(**channel, request.topics.front().partitions.front().timestamp))
    co_return fail_all(ClientError::of(link::LinkError::unsupported));
  const link::CallOptions options;
  auto response = co_await link::call<messages::ListOffsetsResponse>(*channel, request, options);
  if (!response) co_return fail_all(ClientError::of(response.error()));
  fail_all(ClientError::of(link::LinkError::malformed));  // remains for partitions that the response omits
  for (const auto& topic : response->value.topics) {
    for (const auto& partition : topic.partitions) {
      const auto result = results.find({topic.name.str(), partition.partition_index});
      if (result == results.end()) continue;
      const api::ErrorCode code = api::error_from_wire(partition.error_code);
      if (code == api::ErrorCode::none) {
        result->second = partition.offset;
      } else {
        result->second = std::unexpected(ClientError::of(code));
      }
    }
  }
}

}  // namespace

io::Task<ListedOffsets> list_offsets(Cluster& cluster, GroupPartitions partitions, std::int64_t timestamp,
                                     Isolation isolation) {
  ListedOffsets results;
  std::map<NodeId, ListOffsetsRequest> requests;
  for (const GroupPartition& partition : partitions) {
    const auto leader = cluster.leader(partition.topic, partition.index);
    if (!leader) {
      results[partition] = std::unexpected(ClientError::of(missing_leader_error(cluster, partition)));
      continue;
    }
    auto& topics = requests[leader->node].topics;
    if (topics.empty() || topics.back().name != partition.topic) topics.emplace_back().name = partition.topic;
    topics.back().partitions.push_back(
        {.partition_index = partition.index, .current_leader_epoch = leader->epoch, .timestamp = timestamp});
  }
  const std::int64_t timeout_ms = std::min<std::int64_t>(cluster.options().channel.request_timeout.ms(), INT32_MAX);
  io::TaskGroup running(cluster.reactor().ready());
  for (auto& [node, request] : requests) {
    request.replica_id = no_node;
    request.isolation_level = static_cast<std::int8_t>(isolation);
    request.timeout_ms = static_cast<std::int32_t>(timeout_ms);
    running.spawn(list_on_leader(cluster, node, std::move(request), results));
  }
  co_await running.drained();
  co_return results;
}

api::ErrorCode missing_leader_error(const Cluster& cluster, const GroupPartition& partition) {
  const TopicFacts* const topic = cluster.topic(partition.topic);
  if (topic == nullptr) return api::ErrorCode::leader_not_available;
  if (topic->error != api::ErrorCode::none) return topic->error;
  const bool exists = partition.index >= 0 && std::cmp_less(partition.index, topic->partitions.size());
  return exists ? api::ErrorCode::leader_not_available : api::ErrorCode::unknown_topic_or_partition;
}

std::vector<std::string> topics_of(const GroupPartitions& partitions) {
  std::vector<std::string> topics;
  for (const GroupPartition& partition : partitions)
    if (topics.empty() || topics.back() != partition.topic) topics.push_back(partition.topic);
  return topics;
}

}  // namespace highwater::client
