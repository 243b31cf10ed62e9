#include "client/admin/copies.h"

#include <string>
#include <utility>

#include "client/admin/call.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"
#include "common/protocol/messages/produce_request.h"
#include "common/protocol/messages/produce_response.h"

namespace highwater::client::admin {

namespace {

io::Task<Status> try_commit_all(GroupCoordinator& coordinator, OffsetsToCommit offsets) {
  const auto codes = co_await coordinator.commit(MemberIdentity(), std::move(offsets));
  if (!codes) co_return std::unexpected(Error{.cause = codes.error(), .request = api::ApiKey::offset_commit});
  for (const auto& [partition, code] : *codes)
    if (code != api::ErrorCode::none) co_return fail(code);
  co_return Status{};
}

}  // namespace

io::Task<Result<Slice>> fetch_batches(Client client, Partition partition, Uuid topic_id, Offset from,
                                      std::int32_t max_bytes) {
  const auto build = [=](const Partitions&) {
    messages::FetchRequest request;
    request.max_bytes = max_bytes;
    auto& topic = request.topics.emplace_back();
    topic.topic = partition.topic;
    topic.topic_id = topic_id;
    auto& wanted = topic.partitions.emplace_back();
    wanted.partition = partition.index;
    wanted.fetch_offset = from;
    wanted.partition_max_bytes = max_bytes;
    return request;
  };
  const auto parse = [partition](const messages::FetchResponse& response, NodeId) {
    Results<Partition, Slice> results{{partition, Slice()}};
    for (const auto& topic : response.responses)
      for (const auto& data : topic.partitions) {
        const bool has_records = data.records.has_value() && !data.records->empty();
        results[partition] = unless_failed(data, has_records ? Slice::copy_of(data.records->view()) : Slice());
      }
    return unless_failed(response, std::move(results));
  };
  return single(call_leaders<messages::FetchResponse, Slice>(client, {partition}, Leaderless::wait, build, parse));
}

io::Task<Status> append_batch(Client client, Partition partition, Uuid topic_id, Slice batch) {
  const auto build = [=](const Partitions&) {
    messages::ProduceRequest request;
    request.acks = -1;
    auto& topic = request.topic_data.emplace_back();
    topic.name = partition.topic;
    topic.topic_id = topic_id;
    auto& data = topic.partition_data.emplace_back();
    data.index = partition.index;
    data.records = wire::Records(batch);
    return request;
  };
  const auto parse = [partition](const messages::ProduceResponse& response, NodeId) {
    Results<Partition> results;
    for (const auto& topic : response.responses) results[partition] = status_of_single(topic.partition_responses);
    return results;
  };
  return single(call_leaders<messages::ProduceResponse>(client, {partition}, Leaderless::wait, build, parse));
}

io::Task<Status> commit_group_offsets(Client client, std::string group, OffsetsToCommit offsets) {
  GroupCoordinator coordinator(*client.cluster, std::move(group));
  const auto attempt = [&] { return try_commit_all(coordinator, offsets); };
  auto committed = co_await with_retries<void>(client, api::ApiKey::offset_commit, attempt);
  co_return committed;
}

}  // namespace highwater::client::admin
