#include "broker/engine/quorum/raft/describe_quorum.h"

#include <utility>

#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/describe_quorum_request.h"
#include "common/protocol/messages/describe_quorum_response.h"

namespace highwater::engine {

namespace {

using messages::DescribeQuorumRequest;
using messages::DescribeQuorumResponse;
using messages::describe_quorum_response_parts::ReplicaState;

constexpr std::string_view topic_name = "__cluster_metadata";

DescribeQuorumResponse unknown(const DescribeQuorumRequest& request) {
  constexpr auto error = api::ErrorCode::unknown_topic_or_partition;
  DescribeQuorumResponse response;
  for (const auto& asked : request.topics) {
    DescribeQuorumResponse::TopicData topic;
    topic.topic_name = asked.topic_name.owned();
    for (const auto& each : asked.partitions) {
      DescribeQuorumResponse::PartitionData partition;
      partition.partition_index = each.partition_index;
      partition.error_code = api::wire_code(error);
      partition.error_message = api::error_text(error);
      topic.partitions.push_back(std::move(partition));
    }
    response.topics.push_back(std::move(topic));
  }
  return response;
}

DescribeQuorumResponse::Node node_of(const raft::Voter& voter) {
  DescribeQuorumResponse::Node node;
  node.node_id = voter.key.id;
  for (const auto& endpoint : voter.endpoints) {
    DescribeQuorumResponse::Listener listener;
    listener.name = endpoint.listener;
    listener.host = endpoint.host;
    listener.port = endpoint.port;
    node.listeners.push_back(std::move(listener));
  }
  return node;
}

ReplicaState replica_of(const raft::ReplicaKey& key, const raft::ObserverProgress& progress,
                        const QuorumLeader& leader) {
  const auto at = [&](Instant moment) { return leader.wall_now.ms - (leader.now - moment).ms(); };
  ReplicaState state;
  state.replica_id = key.id;
  state.replica_directory_id = key.directory;
  state.log_end_offset = progress.log_end;
  state.last_fetch_timestamp = at(progress.asked);
  if (progress.caught_up.has_value()) state.last_caught_up_timestamp = at(*progress.caught_up);
  return state;
}

// The leader is always caught up. A voter that has not fetched yet has no log end.
ReplicaState voter_of(const raft::Voter& voter, const QuorumLeader& leader) {
  ReplicaState state;
  state.log_end_offset = no_offset;
  if (voter.key.id == leader.raft.leader()) {
    state.log_end_offset = leader.log_end;
    state.last_fetch_timestamp = leader.wall_now.ms;
    state.last_caught_up_timestamp = leader.wall_now.ms;
  } else {
    for (const auto& [key, progress] : leader.replicas.all())
      if (key.id == voter.key.id && leader.raft.is_voter(key)) state = replica_of(key, progress, leader);
  }
  state.replica_id = voter.key.id;
  // A static quorum has no directory ids.
  state.replica_directory_id = leader.raft.kraft_version() > 0 ? voter.key.directory : Uuid{};
  return state;
}

}  // namespace

bool asks_for_metadata_log(const DescribeQuorumRequest& request) {
  return request.topics.size() == 1 && request.topics[0].topic_name == topic_name &&
         request.topics[0].partitions.size() == 1 && request.topics[0].partitions[0].partition_index == 0;
}

DescribeQuorumResponse describe_quorum(const DescribeQuorumRequest& request, const QuorumLeader& leader) {
  if (!asks_for_metadata_log(request)) return unknown(request);
  DescribeQuorumResponse::PartitionData partition;
  partition.leader_id = leader.raft.leader();
  partition.leader_epoch = leader.raft.epoch();
  partition.high_watermark = leader.raft.high_watermark().value_or(no_offset);
  partition.is_out_of_space = request.include_faults && leader.is_out_of_space;
  DescribeQuorumResponse response;
  for (const raft::Voter& voter : leader.raft.voters()) {
    partition.current_voters.push_back(voter_of(voter, leader));
    response.nodes.push_back(node_of(voter));
  }
  for (const auto& [key, progress] : leader.replicas.all()) {
    if (leader.raft.is_voter(key) || leader.now - progress.asked >= raft::Observers::silence_max) continue;
    partition.observers.push_back(replica_of(key, progress, leader));
  }
  DescribeQuorumResponse::TopicData topic;
  topic.topic_name = topic_name;
  topic.partitions.push_back(std::move(partition));
  response.topics.push_back(std::move(topic));
  return response;
}

}  // namespace highwater::engine
