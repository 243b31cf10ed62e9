#include "client/admin/committed_offsets.h"

#include <utility>

#include "client/admin/coordinator_calls.h"
#include "common/foundation/base/try.h"
#include "common/protocol/messages/offset_fetch_request.h"
#include "common/protocol/messages/offset_fetch_response.h"

namespace highwater::client::admin {
namespace {

using OffsetFetchAnswer = Result<link::Answered<messages::OffsetFetchResponse>>;

constexpr std::int16_t last_offset_fetch_by_name = 9;

// `group` is a response of the single-group form, or one group of the batched form.
Result<GroupOffsets> parse_commits(const auto& group) {
  HW_TRY(status_of(group));
  GroupOffsets commits;
  for (const auto& topic : group.topics) {
    for (const auto& partition : topic.partitions) {
      HW_TRY(status_of(partition));
      if (partition.committed_offset >= 0)
        commits[{topic.name.str(), partition.partition_index}] = {
            .offset = partition.committed_offset,
            .metadata = from_wire(partition.metadata).value_or(""),
            .leader_epoch = partition.committed_leader_epoch};
    }
  }
  return commits;
}

io::Task<OffsetFetchAnswer> send_offset_fetch(Client client, NodeId node, messages::OffsetFetchRequest request) {
  const Result<Route> route = co_await find_route(client, Target::node(node));
  if (!route) co_return std::unexpected(route.error());
  const link::CallOptions options{.highest_version = last_offset_fetch_by_name};
  auto answer = co_await link::call<messages::OffsetFetchResponse>(route->channel, std::move(request), options);
  if (answer) co_return std::move(*answer);
  co_return std::unexpected(
      Error{.cause = ClientError::of(answer.error()), .node = node, .request = api::ApiKey::offset_fetch});
}

io::Task<Results<std::string, GroupOffsets>> fetch_commits_on(Client client, NodeId node, GroupIds groups) {
  messages::OffsetFetchRequest request;
  for (const std::string& id : groups) {
    request.groups.emplace_back().group_id = id;
    request.groups.back().topics.reset();
  }
  const OffsetFetchAnswer all = co_await send_offset_fetch(client, node, std::move(request));
  Results<std::string, GroupOffsets> results;
  if (all) {
    for (const auto& group : all->value.groups) results[group.group_id.str()] = parse_commits(group);
  } else if (all.error().is_unsupported()) {
    // Brokers before Kafka 3.0 take one group per request.
    for (const std::string& id : groups) {
      messages::OffsetFetchRequest single;
      single.group_id = id;
      single.topics.reset();
      const OffsetFetchAnswer one = co_await send_offset_fetch(client, node, std::move(single));
      results[id] = one ? parse_commits(one->value) : std::unexpected(one.error());
    }
  } else {
    for (const std::string& id : groups) results[id] = std::unexpected(all.error());
  }
  co_return results;
}

}  // namespace

io::Task<Results<std::string, GroupOffsets>> list_committed_offsets(Client client, std::set<std::string> groups) {
  return call_coordinators<GroupOffsets>(client, api::ApiKey::offset_fetch, std::move(groups), fetch_commits_on);
}

}  // namespace highwater::client::admin
