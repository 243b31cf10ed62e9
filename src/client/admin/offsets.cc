#include "client/admin/offsets.h"

#include <algorithm>

#include "client/admin/call.h"
#include "client/consumer/list_offsets.h"
#include "common/protocol/messages/list_offsets_request.h"
#include "common/protocol/messages/list_offsets_response.h"
#include "common/protocol/messages/offset_delete_request.h"
#include "common/protocol/messages/offset_delete_response.h"

namespace highwater::client::admin {

namespace {

// For a consumer an unknown topic may yet be created; for an operator it is a mistake to report at once.
std::unexpected<Error> offset_error(const ClientError& cause, api::ApiKey request) {
  return std::unexpected(
      Error{.cause = cause, .request = request, .is_final = cause.is(api::ErrorCode::unknown_topic_or_partition)});
}

io::Task<Result<Results<Partition, Offset>>> try_list_offsets(Client client, Partitions partitions,
                                                              std::int64_t timestamp, Leaderless leaderless) {
  Cluster& cluster = *client.cluster;
  const ClientResult<void> refreshed = co_await cluster.refresh(topics_of(partitions));
  if (!refreshed) co_return std::unexpected(Error{.cause = refreshed.error()});
  const ListedOffsets listed =
      co_await client::list_offsets(cluster, partitions, timestamp, Isolation::read_uncommitted);
  Results<Partition, Offset> results;
  for (const auto& [partition, offset] : listed) {
    if (offset) {
      results[partition] = *offset;
      continue;
    }
    const auto leader = cluster.leader(partition.topic, partition.index);
    const bool waits = leaderless == Leaderless::wait && offset.error().is(api::ErrorCode::leader_not_available);
    results[partition] = std::unexpected(Error{.cause = offset.error(),
                                               .node = leader ? leader->node : no_node,
                                               .request = api::ApiKey::list_offsets,
                                               .is_final = !leader && !waits});
  }
  co_return results;
}

io::Task<void> ask_log_ends(Cluster& cluster, NodeId broker, Partitions partitions, LogEnds& ends) {
  constexpr NodeId debugging_replica_id = -2;
  messages::ListOffsetsRequest request;
  request.replica_id = debugging_replica_id;
  for (const auto& [topic, index] : partitions)
    topic_entry(request.topics, topic)
        .partitions.push_back(
            {.partition_index = index, .current_leader_epoch = no_epoch, .timestamp = latest_timestamp});
  auto channel = co_await cluster.channel(broker);
  if (!channel) co_return;
  const link::CallOptions options;
  auto response = co_await link::call<messages::ListOffsetsResponse>(*channel, request, options);
  if (!response) co_return;
  for (const auto& topic : response->value.topics)
    for (const auto& partition : topic.partitions)
      if (partition.error_code == 0) ends[broker][{topic.name.str(), partition.partition_index}] = partition.offset;
}

io::Task<Result<GroupOffsets>> try_fetch_offsets(GroupCoordinator& coordinator, Stability stability) {
  const auto fetched = co_await coordinator.committed(MemberIdentity(), std::nullopt, stability);
  if (!fetched) co_return offset_error(fetched.error(), api::ApiKey::offset_fetch);
  GroupOffsets offsets;
  for (const auto& [partition, committed] : *fetched) {
    if (!committed) co_return offset_error(committed.error(), api::ApiKey::offset_fetch);
    if (committed->offset >= 0) offsets.emplace(partition, *committed);
  }
  co_return offsets;
}

io::Task<Result<Results<Partition>>> try_commit(GroupCoordinator& coordinator, OffsetsToCommit offsets) {
  const auto codes = co_await coordinator.commit(MemberIdentity(), std::move(offsets));
  if (!codes) co_return offset_error(codes.error(), api::ApiKey::offset_commit);
  Results<Partition> results;
  for (const auto& [partition, code] : *codes)
    results[partition] =
        code == api::ErrorCode::none ? Status{} : offset_error(ClientError::of(code), api::ApiKey::offset_commit);
  co_return results;
}

}  // namespace

io::Task<Results<Partition, Offset>> list_offsets(Client client, Partitions partitions, std::int64_t timestamp,
                                                  Leaderless leaderless) {
  return with_item_retries<Offset>(
      client, api::ApiKey::list_offsets, std::move(partitions),
      [=](const Partitions& pending) { return try_list_offsets(client, pending, timestamp, leaderless); });
}

io::Task<LogEnds> list_log_ends(Client client, std::map<NodeId, Partitions> replicas) {
  const auto is_known = [&](const auto& entry) { return client.cluster->brokers().contains(entry.first); };
  if (!std::ranges::all_of(replicas, is_known)) co_await refresh_nodes(client);
  LogEnds ends;
  io::TaskGroup running(client.cluster->reactor().ready());
  for (const auto& entry : replicas)
    if (is_known(entry)) running.spawn(ask_log_ends(*client.cluster, entry.first, entry.second, ends));
  co_await running.drained();
  co_return ends;
}

io::Task<Result<GroupOffsets>> list_group_offsets(Client client, std::string group, Stability stability) {
  GroupCoordinator coordinator(*client.cluster, std::move(group));
  const auto attempt = [&] { return try_fetch_offsets(coordinator, stability); };
  auto offsets = co_await with_retries<GroupOffsets>(client, api::ApiKey::offset_fetch, attempt);
  co_return offsets;
}

io::Task<Results<Partition>> alter_group_offsets(Client client, std::string group,
                                                 std::map<Partition, Offset> offsets) {
  OffsetsToCommit commit;
  for (const auto& [partition, offset] : offsets) commit[partition].offset = offset;
  return commit_each_offset(client, std::move(group), std::move(commit));
}

io::Task<Results<Partition>> commit_each_offset(Client client, std::string group, OffsetsToCommit offsets) {
  GroupCoordinator coordinator(*client.cluster, std::move(group));
  const auto attempt = [&](const Partitions& pending) {
    OffsetsToCommit commit;
    for (const Partition& partition : pending) commit[partition] = offsets.at(partition);
    return try_commit(coordinator, std::move(commit));
  };
  auto results = co_await with_item_retries<void>(client, api::ApiKey::offset_commit, keys_of(offsets), attempt);
  co_return results;
}

io::Task<Result<Results<Partition>>> delete_group_offsets(Client client, const std::string& group,
                                                          const Partitions& partitions) {
  messages::OffsetDeleteRequest request;
  request.group_id = group;
  for (const auto& [topic, index] : partitions) topic_entry(request.topics, topic).partitions.push_back({index});
  const auto parse = [partitions](const auto& response, NodeId) {
    Results<Partition> results;
    for (const Partition& partition : partitions) results[partition] = malformed();
    for (const auto& topic : response.topics)
      for (const auto& one : topic.partitions) results[{topic.name.str(), one.partition_index}] = status_of(one);
    return unless_failed(response, std::move(results));
  };
  return call<messages::OffsetDeleteResponse, Results<Partition>>(client, Target::group_coordinator(group),
                                                                  std::move(request), parse);
}

}  // namespace highwater::client::admin
