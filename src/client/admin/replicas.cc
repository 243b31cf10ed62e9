#include "client/admin/replicas.h"

#include "client/admin/call.h"
#include "common/protocol/messages/alter_partition_reassignments_request.h"
#include "common/protocol/messages/alter_partition_reassignments_response.h"
#include "common/protocol/messages/elect_leaders_request.h"
#include "common/protocol/messages/elect_leaders_response.h"
#include "common/protocol/messages/list_partition_reassignments_request.h"
#include "common/protocol/messages/list_partition_reassignments_response.h"

namespace highwater::client::admin {

io::Task<Result<Results<Partition>>> elect_leaders(Client client, ElectionType type,
                                                   const std::optional<Partitions>& partitions) {
  messages::ElectLeadersRequest request;
  request.election_type = std::to_underlying(type);
  if (partitions) {
    for (const auto& [topic, index] : *partitions)
      topic_entry(*request.topic_partitions, topic).partitions.push_back(index);
  } else {
    request.topic_partitions.reset();
  }
  const auto parse = [](const auto& response, NodeId) {
    Results<Partition> results;
    for (const auto& topic : response.replica_election_results)
      for (const auto& one : topic.partition_result) results[{topic.topic.str(), one.partition_id}] = status_of(one);
    return unless_failed(response, std::move(results));
  };
  return call<messages::ElectLeadersResponse, Results<Partition>>(client, Target::controller(), std::move(request),
                                                                  parse);
}

io::Task<Results<Partition>> alter_reassignments(Client client, const ReplicaTargets& targets, ReplicaCount count) {
  const auto build = [targets, count](const Partitions& pending) {
    messages::AlterPartitionReassignmentsRequest request;
    request.allow_replication_factor_change = count == ReplicaCount::may_change;
    for (const Partition& partition : pending)
      topic_entry(request.topics, partition.topic).partitions.push_back({partition.index, targets.at(partition)});
    return request;
  };
  const auto parse = [](const auto& response, NodeId) {
    Results<Partition> results;
    for (const auto& topic : response.responses)
      for (const auto& one : topic.partitions) results[{topic.name.str(), one.partition_index}] = status_of(one);
    return unless_failed(response, std::move(results));
  };
  return call_batch<messages::AlterPartitionReassignmentsResponse>(client, Target::controller(), keys_of(targets),
                                                                   build, parse);
}

io::Task<Result<Reassignments>> list_reassignments(Client client, const Partitions& partitions) {
  messages::ListPartitionReassignmentsRequest request;
  if (!partitions.empty()) request.topics.emplace();
  for (const auto& [topic, index] : partitions) topic_entry(*request.topics, topic).partition_indexes.push_back(index);
  const auto parse = [](const auto& response, NodeId) {
    Reassignments ongoing;
    for (const auto& topic : response.topics)
      for (const auto& one : topic.partitions)
        ongoing[{topic.name.str(), one.partition_index}] = {one.replicas, one.adding_replicas, one.removing_replicas};
    return unless_failed(response, std::move(ongoing));
  };
  return call<messages::ListPartitionReassignmentsResponse, Reassignments>(client, Target::controller(),
                                                                           std::move(request), parse);
}

}  // namespace highwater::client::admin
