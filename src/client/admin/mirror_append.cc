#include "client/admin/mirror_append.h"

#include <set>
#include <utility>
#include <vector>

#include "client/admin/call.h"
#include "common/protocol/api/mirror.h"
#include "common/protocol/messages/produce_request.h"
#include "common/protocol/messages/produce_response.h"

namespace highwater::client::admin {

namespace {

using api::ErrorCode;
using MirrorResults = Results<Partition, MirrorAppended>;
using MirrorAppends = std::map<Partition, MirrorAppend>;
using Outcome = MirrorAppended::Outcome;

Result<MirrorAppended> appended_of(const messages::ProduceResponse::PartitionProduceResponse& answer, NodeId leader) {
  const auto with = [&](Outcome outcome) {
    return MirrorAppended{outcome, answer.base_offset, answer.log_start_offset, leader};
  };
  const ErrorCode error = api::error_from_wire(answer.error_code);
  if (error == ErrorCode::none) return with(Outcome::committed);
  if (error == ErrorCode::offset_out_of_range) return with(Outcome::wrong_offset);
  if (error == ErrorCode::policy_violation) return with(Outcome::not_mirrored);
  // Other nodes check for exactly one batch before they look at `acks`, and tell no log end.
  if (error == ErrorCode::invalid_required_acks || (error == ErrorCode::invalid_record && answer.base_offset < 0))
    return MirrorAppended{.outcome = Outcome::not_supported, .leader = leader};
  Error failure = status_of(answer).error();
  failure.node = leader;
  return std::unexpected(std::move(failure));
}

messages::ProduceRequest mirror_request(const std::string& mirror, const MirrorAppends& appends) {
  messages::ProduceRequest request;
  request.acks = api::mirror_acks;
  request.transactional_id = wire::Text(mirror);
  for (const auto& [partition, append] : appends) {
    if (request.topic_data.empty() || request.topic_data.back().name.view() != partition.topic)
      request.topic_data.emplace_back().name = partition.topic;
    auto& topic = request.topic_data.back();
    topic.topic_id = append.topic_id;
    auto& data = topic.partition_data.emplace_back();
    data.index = partition.index;
    data.records = wire::Records(append.batches);
  }
  return request;
}

io::Task<void> append_at_leader(Client client, NodeId leader, std::string mirror, MirrorAppends appends,
                                MirrorResults* results) {
  std::map<Uuid, std::string> names;
  for (const auto& [partition, append] : appends) names.try_emplace(append.topic_id, partition.topic);
  const auto parse = [&names](const messages::ProduceResponse& response, NodeId node) {
    MirrorResults answers;
    for (const auto& topic : response.responses) {
      const auto name = names.find(topic.topic_id);
      for (const auto& answer : topic.partition_responses)
        answers.emplace(Partition{name != names.end() ? name->second : topic.name.str(), answer.index},
                        appended_of(answer, node));
    }
    return Result<MirrorResults>(std::move(answers));
  };
  messages::ProduceRequest request = mirror_request(mirror, appends);
  const Target target = Target::node(leader);
  Result<MirrorResults> answers =
      co_await send<messages::ProduceResponse, MirrorResults>(client, target, std::move(request), parse);
  for (const Partition& partition : keys_of(appends)) {
    if (!answers) {
      results->emplace(partition, std::unexpected(answers.error()));
    } else if (auto answer = answers->extract(partition)) {
      results->insert(std::move(answer));
    } else {
      results->emplace(partition, malformed());
    }
  }
}

Error missing_leader(const Cluster& cluster, const Partition& partition) {
  const TopicFacts* const topic = cluster.topic(partition.topic);
  if (topic != nullptr && topic->error != ErrorCode::none) return fail(topic->error).error();
  const bool exists = topic != nullptr && std::cmp_less(partition.index, topic->partitions.size());
  return fail(exists ? ErrorCode::leader_not_available : ErrorCode::unknown_topic_or_partition).error();
}

io::Task<ClientResult<void>> refresh_topics(Cluster* cluster, std::set<std::string> topics) {
  if (topics.empty()) co_return ClientResult<void>{};
  std::vector<std::string> names(topics.begin(), topics.end());
  ClientResult<void> refreshed = co_await cluster->refresh_existing(std::move(names));
  co_return refreshed;
}

}  // namespace

io::Task<MirrorResults> append_to_mirror(Client client, std::string mirror, MirrorAppends appends) {
  Cluster& cluster = *client.cluster;
  std::set<std::string> outdated;
  for (const auto& [partition, append] : appends)
    if (cluster.metadata_is_stale(partition.topic) || !cluster.leader(partition.topic, partition.index))
      outdated.insert(partition.topic);
  const ClientResult<void> refreshed = co_await refresh_topics(&cluster, outdated);
  outdated.clear();

  MirrorResults results;
  std::map<NodeId, MirrorAppends> by_leader;
  for (auto& [partition, append] : appends) {
    if (const auto leader = cluster.leader(partition.topic, partition.index)) {
      by_leader[leader->node].emplace(partition, std::move(append));
    } else {
      results.emplace(partition, std::unexpected(refreshed ? missing_leader(cluster, partition)
                                                           : Error{.cause = refreshed.error()}));
    }
  }
  io::TaskGroup running(cluster.reactor().ready());
  for (auto& [leader, led] : by_leader)
    running.spawn(append_at_leader(client, leader, mirror, std::move(led), &results));
  co_await running.drained();

  for (const auto& [partition, result] : results) {
    const bool may_have_moved = result ? result->outcome == Outcome::not_supported
                                       : result.error().node != no_node && is_retriable_mirror_error(result.error());
    if (may_have_moved) outdated.insert(partition.topic);
  }
  co_await refresh_topics(&cluster, std::move(outdated));  // if it fails, so does the next attempt
  co_return results;
}

bool is_retriable_mirror_error(const Error& error) {
  if (error.is(ErrorCode::corrupt_message)) return false;
  return error.is(ErrorCode::rebootstrap_required) || is_retriable(classify(api::ApiKey::produce, error.cause));
}

}  // namespace highwater::client::admin
