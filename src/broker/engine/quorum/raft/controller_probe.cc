#include "broker/engine/quorum/raft/controller_probe.h"

#include <utility>

#include "common/io/address_text.h"
#include "common/link/call.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"
#include "common/protocol/messages/vote_request.h"
#include "common/protocol/messages/vote_response.h"

namespace highwater::engine {

namespace {

void take_probe_response(const messages::FetchResponse& response, raft::ControllerState& state) {
  using Kind = raft::ControllerState::Kind;
  if (api::error_from_wire(response.error_code) == api::ErrorCode::inconsistent_cluster_id)
    state.kind = Kind::other_cluster;
  if (response.error_code != 0 || response.responses.size() != 1 || response.responses[0].partitions.size() != 1)
    return;
  const auto& partition = response.responses[0].partitions[0];
  state.kind = partition.error_code == 0 ? Kind::leader : Kind::member;
  state.leader = partition.current_leader.leader_id;
  state.epoch = partition.current_leader.leader_epoch;
}

}  // namespace

messages::FetchRequest epoch_probe(const std::string& cluster_id, Epoch epoch) {
  messages::FetchRequest request;
  request.cluster_id = wire::Text(cluster_id);
  request.max_bytes = 1;
  auto& topic = request.topics.emplace_back();
  topic.topic = api::cluster_metadata_topic;
  topic.topic_id = metadata_topic_id;
  auto& partition = topic.partitions.emplace_back();
  partition.current_leader_epoch = epoch;
  partition.last_fetched_epoch = 0;
  return request;
}

io::Task<raft::ControllerState> probe_controller(link::Peers& peers, const RaftOptions& options, io::Address address) {
  raft::ControllerState state{io::address_text(address)};
  const auto channel = co_await peers.channel(std::move(address));
  if (!channel.has_value()) co_return state;
  const link::CallOptions call_options;
  // The first response tells its epoch, and the second whether it leads that epoch itself.
  for (int round = 0; round < 2 && (round == 0 || state.leader != no_node); ++round) {
    messages::FetchRequest request = epoch_probe(options.cluster_id, state.epoch);
    const auto response = co_await link::call<messages::FetchResponse>(*channel, std::move(request), call_options);
    if (response.has_value()) take_probe_response(response->value, state);
  }
  co_return state;
}

io::Task<Identity> identify_voter(link::Peers& peers, const RaftOptions& options, io::Address address, Epoch epoch,
                                  raft::ReplicaKey voter) {
  const auto channel = co_await peers.channel(std::move(address));
  if (!channel.has_value()) co_return Identity::unknown;
  messages::VoteRequest request;
  request.cluster_id = wire::Text(options.cluster_id);
  request.voter_id = voter.id;
  auto& topic = request.topics.emplace_back();
  topic.topic_name = api::cluster_metadata_topic;
  auto& partition = topic.partitions.emplace_back();
  partition.replica_epoch = epoch;
  partition.replica_id = options.node;
  partition.replica_directory_id = options.directory_id;
  partition.voter_directory_id = voter.directory;
  partition.pre_vote = true;  // no version without the voter's key can express it
  const link::CallOptions call_options;
  const auto response = co_await link::call<messages::VoteResponse>(*channel, std::move(request), call_options);
  if (!response.has_value() || response->value.error_code != 0) co_return Identity::unknown;
  const auto& topics = response->value.topics;
  if (topics.size() != 1 || topics[0].partitions.size() != 1) co_return Identity::unknown;
  const api::ErrorCode error = api::error_from_wire(topics[0].partitions[0].error_code);
  if (error == api::ErrorCode::none) co_return Identity::same;
  co_return error == api::ErrorCode::invalid_voter_key ? Identity::other : Identity::unknown;
}

}  // namespace highwater::engine
