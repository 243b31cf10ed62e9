// DescribeShareGroupOffsets (KIP-932): where share partitions start. v1 lag (KIP-1226)
#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "broker/engine/coordination/end_offset_client.h"
#include "broker/engine/coordination/share_persister.h"
#include "broker/engine/replication/replica_manager/partition_router.h"
#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "broker/server/handlers/group_protocols.h"
#include "common/protocol/messages/describe_share_group_offsets_request.h"
#include "common/protocol/messages/describe_share_group_offsets_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::DescribeShareGroupOffsetsRequest;
using messages::DescribeShareGroupOffsetsResponse;
using GroupStarts = DescribeShareGroupOffsetsResponse::DescribeShareGroupOffsetsResponseGroup;
using TopicStarts = DescribeShareGroupOffsetsResponse::DescribeShareGroupOffsetsResponseTopic;
using PartitionStart = DescribeShareGroupOffsetsResponse::DescribeShareGroupOffsetsResponsePartition;

// A partition that exists, and its entry in the response.
struct StartLookup {
  const metadata::TopicImage* topic = nullptr;
  PartitionStart* result = nullptr;
  std::int32_t completed = 0;  // records after the start offset that need no delivery any more

  TopicPartition id() const { return {topic->id, result->partition_index}; }
};

TopicStarts unknown_starts(std::string_view name, const std::vector<std::int32_t>& partitions, ErrorCode error) {
  TopicStarts topic;
  topic.topic_name = name;
  for (const std::int32_t index : partitions) {
    topic.partitions.push_back(explained<PartitionStart>(error));
    topic.partitions.back().partition_index = index;
    topic.partitions.back().start_offset = no_offset;
  }
  return topic;
}

// The stored start offset stays behind deleted records until a member fetches again.
void set_lag(const StartLookup& lookup, const engine::OffsetResult& log_start, const engine::OffsetResult& end) {
  if (end.error != ErrorCode::none) return explain(*lookup.result, end.error);
  if (log_start.error != ErrorCode::none) return explain(*lookup.result, log_start.error);
  const Offset unfinished_from =
      std::max(std::min(lookup.result->start_offset, end.offset) + lookup.completed, log_start.offset);
  lookup.result->lag = std::max<Offset>(0, end.offset - unfinished_from);
}

io::Task<void> read_lags(std::vector<StartLookup> lookups, RequestContext& context) {
  std::vector<StartLookup> local, remote;
  std::vector<engine::OffsetQuery> queries;
  std::vector<io::Future<engine::OffsetResult>> asked;
  for (const StartLookup& lookup : lookups) {
    const NodeId leader = context.image->find_partition(lookup.id())->leader;
    if (leader == no_node) {
      explain(*lookup.result, ErrorCode::leader_not_available);
    } else if (leader == context.doors.settings->node_id) {
      local.push_back(lookup);
      queries.push_back({.partition = lookup.id(), .timestamp = engine::earliest_timestamp});
      queries.push_back({.partition = lookup.id()});
    } else {
      remote.push_back(lookup);
      asked.push_back(context.doors.end_offsets->earliest(leader, lookup.topic->name, lookup.id().index));
      asked.push_back(context.doors.end_offsets->latest(leader, lookup.topic->name, lookup.id().index));
    }
  }
  if (!local.empty()) {
    const auto isolation = engine::Isolation::read_uncommitted;
    const auto found = co_await context.doors.partitions->find_offsets(std::move(queries), isolation);
    for (std::size_t i = 0; i < local.size(); ++i) set_lag(local[i], found[2 * i], found[2 * i + 1]);
  }
  for (std::size_t i = 0; i < remote.size(); ++i) {
    const engine::OffsetResult log_start = co_await std::move(asked[2 * i]);
    const engine::OffsetResult end = co_await std::move(asked[2 * i + 1]);
    set_lag(remote[i], log_start, end);
  }
}

io::Task<void> read_starts(std::string group, std::span<StartLookup> lookups, RequestContext& context) {
  std::vector<io::Future<share_state::Outcome>> asked;
  for (const StartLookup& lookup : lookups)
    asked.push_back(context.doors.share_persister->call({group, lookup.id()}, share_state::ReadSummary{}));
  std::vector<StartLookup> started;
  for (std::size_t i = 0; i < lookups.size(); ++i) {
    const share_state::Outcome outcome = co_await std::move(asked[i]);
    if (outcome.error != ErrorCode::none) {
      explain(*lookups[i].result, outcome.error, outcome.message);
      continue;
    }
    lookups[i].result->start_offset = outcome.start_offset;
    lookups[i].result->leader_epoch = outcome.leader_epoch;
    lookups[i].completed = outcome.delivery_complete_count;
    if (outcome.start_offset >= 0 && outcome.delivery_complete_count >= 0) started.push_back(lookups[i]);
  }
  co_await read_lags(std::move(started), context);
}

io::Task<void> fill_starts(GroupStarts& group, RequestContext& context) {
  constexpr std::size_t in_flight_max = 1000;
  std::vector<StartLookup> lookups;
  for (TopicStarts& result : group.topics)
    if (const metadata::TopicImage* topic = context.image->find_topic(result.topic_id))
      for (PartitionStart& partition : result.partitions)
        if (topic->find_partition(partition.partition_index) != nullptr) lookups.push_back({topic, &partition});
  for (std::span<StartLookup> rest = lookups; !rest.empty();) {
    const std::span<StartLookup> some = rest.first(std::min(rest.size(), in_flight_max));
    std::string id = group.group_id.str();
    co_await read_starts(std::move(id), some, context);
    rest = rest.subspan(some.size());
  }
}

// Without a list: all partitions that have state, except those of topics that the client may not describe.
io::Task<GroupStarts> initialized_topics(std::string id, RequestContext& context) {
  auto question =
      context.within_listing_budget([id](const group::GroupMachine& machine) { return machine.share_partitions(id); });
  const auto partitions = co_await context.doors.groups->query<group::Partitions>(id, std::move(question));
  if (!partitions) co_return explained<GroupStarts>(partitions.error());
  GroupStarts group;
  for (const auto& [topic_id, indexes] : *partitions) {
    const metadata::TopicImage* topic = context.image->find_topic(topic_id);
    if (topic == nullptr || !context.allows(Operation::describe, Resource::topic, topic->name)) continue;
    group.topics.push_back(unknown_starts(topic->name, indexes, ErrorCode::none));
    group.topics.back().topic_id = topic_id;
  }
  co_return group;
}

GroupStarts listed_topics(
    const std::vector<DescribeShareGroupOffsetsRequest::DescribeShareGroupOffsetsRequestTopic>& topics,
    const RequestContext& context) {
  GroupStarts group;
  for (const auto& asked : topics) {
    const std::string_view name = asked.topic_name.view();
    const bool is_allowed = context.allows(Operation::describe, Resource::topic, name);
    group.topics.push_back(
        unknown_starts(name, asked.partitions, is_allowed ? ErrorCode::none : ErrorCode::topic_authorization_failed));
    const metadata::TopicImage* topic = context.image->find_topic(name);
    if (is_allowed && topic != nullptr) group.topics.back().topic_id = topic->id;
  }
  return group;
}

}  // namespace

io::Task<DescribeShareGroupOffsetsResponse> describe_share_group_offsets(
    const DescribeShareGroupOffsetsRequest& request, RequestContext& context) {
  DescribeShareGroupOffsetsResponse response;
  for (const auto& asked : request.groups) {
    GroupStarts group;
    if (!serves_share_groups(context)) {
      group = failed<GroupStarts>(ErrorCode::unsupported_version);
    } else if (!context.allows(Operation::describe, Resource::group, asked.group_id.view())) {
      group = failed<GroupStarts>(ErrorCode::group_authorization_failed);
    } else if (asked.topics) {
      group = listed_topics(*asked.topics, context);
    } else {
      std::string id = asked.group_id.str();
      group = co_await initialized_topics(std::move(id), context);
    }
    group.group_id = asked.group_id;
    co_await fill_starts(group, context);
    response.groups.push_back(std::move(group));
  }
  co_return response;
}

}  // namespace highwater::server
