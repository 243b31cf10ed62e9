#include "cli/kafka/reassign_partitions/moves.h"

#include "client/admin/log_dirs.h"

namespace highwater::tools {

Outcome<Racks> ask_racks(Session& session) {
  const auto cluster = session.call("listNodes", admin::describe_cluster(session.admin()));
  if (!cluster) return std::unexpected(in_execution(cluster.error()));
  Racks racks;
  for (const admin::Node& node : cluster->nodes) racks[node.id] = node.rack;
  return racks;
}

Outcome<Layout> ask_layout(Session& session, const std::set<std::string>& topics) {
  const auto metadata = session.call("describeTopics", admin::fetch_metadata(session.admin(), topics));
  if (!metadata) return std::unexpected(in_execution(metadata.error()));
  Layout layout;
  for (const admin::Node& broker : metadata->brokers) layout.brokers.insert(broker.id);
  for (const auto& [name, topic] : metadata->topics) {
    if (topic) {
      for (const auto& partition : topic->partitions) layout.replicas[{name, partition.index}] = partition.replicas;
    } else if (topic.error().is(api::ErrorCode::unknown_topic_or_partition)) {
      layout.missing_topics.insert(name);
    } else {
      return std::unexpected(in_execution(session.refusal(topic.error(), "describeTopics")));
    }
  }
  return layout;
}

Outcome<std::map<PartitionName, Move>> ask_moves(Session& session, const PartitionNames& of) {
  return in_execution(session.call("listPartitionReassignments", admin::list_reassignments(session.admin(), of)));
}

std::map<PartitionName, Refusal> order_moves(Session& session, const Orders& orders, ReplicaCount count) {
  std::map<PartitionName, Refusal> refusals;
  for (const auto& [partition, status] : session.wait(admin::alter_reassignments(session.admin(), orders, count)))
    if (!status) refusals.emplace(partition, session.refusal(status.error(), "alterPartitionReassignments"));
  return refusals;
}

Outcome<std::map<ReplicaName, ReplicaPlace>> ask_places(Session& session, const std::set<ReplicaName>& replicas) {
  std::map<ReplicaName, ReplicaPlace> places;
  if (replicas.empty()) return places;
  const Outcome<Catalog> live = ask_brokers(session);
  if (!live) return std::unexpected(in_execution(live.error()));
  std::map<NodeId, PartitionNames> by_broker;
  for (const ReplicaName& replica : replicas) {
    places[replica];
    if (live->brokers.contains(replica.broker)) by_broker[replica.broker].insert(replica.partition);
  }
  for (const auto& [broker, partitions] : by_broker) {
    const auto directories =
        session.call("describeReplicaLogDirs", admin::describe_log_dirs(session.admin(), broker, partitions));
    if (!directories) return std::unexpected(in_execution(directories.error()));
    for (const admin::DescribedDirectory& directory : *directories)
      for (const admin::DescribedLog& log : directory.logs) {
        const auto found = places.find({broker, {log.topic, log.partition}});
        if (found == places.end()) continue;
        (log.place == admin::LogPlace::future ? found->second.later : found->second.now) = directory.path;
      }
  }
  return places;
}

Outcome<std::set<ReplicaName>> order_directories(Session& session, const Directories& directories) {
  std::map<NodeId, std::map<PartitionName, std::string>> by_broker;
  for (const auto& [replica, directory] : directories) by_broker[replica.broker][replica.partition] = directory;
  std::set<ReplicaName> begun;
  for (const auto& [broker, wanted] : by_broker)
    for (const auto& [partition, status] : session.wait(admin::move_logs(session.admin(), broker, wanted))) {
      const ReplicaName replica{broker, partition};
      if (status) {
        begun.insert(replica);
      } else if (!status.error().is(api::ErrorCode::replica_not_available)) {
        return thrown("org.apache.kafka.tools.AdminCommandFailedException", "Failed to alter dir for " + replica.text(),
                      in_execution(session.refusal(status.error(), "alterReplicaLogDirs")));
      }
    }
  return begun;
}

}  // namespace highwater::tools
