// API v3: partitions, their replicas and reassignments.
#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "rest/v3_resources.h"

namespace highwater::rest {
namespace {

Json partition_resource(const AdminRequest& request, const kafka::PartitionFacts& partition) {
  const std::string& topic = request.http.parameter("topic");
  const std::string path = partition_path(topic, partition.index);
  const Json leader =
      partition.leader == no_node ? Json() : v3_link(request, fmt::format("{}/replicas/{}", path, partition.leader));
  return v3_resource(request, "KafkaPartition", path,
                     {{"topic_name", topic},
                      {"partition_id", partition.index},
                      {"leader", leader},
                      {"replicas", v3_link(request, path + "/replicas")},
                      {"reassignment", v3_link(request, path + "/reassignment")}});
}

Outcome<Json> list_partitions(const AdminRequest& request) {
  const auto topic = find_topic(request);
  if (!topic) return refuse(topic.error());
  Json partitions = Json::array();
  for (const kafka::PartitionFacts& each : topic->partitions) partitions.push(partition_resource(request, each));
  return v3_list(request, "KafkaPartition", topic_path(request.http.parameter("topic")) + "/partitions",
                 std::move(partitions));
}

Outcome<Json> get_partition(const AdminRequest& request) {
  const auto partition = find_partition(request);
  if (!partition) return refuse(partition.error());
  return partition_resource(request, *partition);
}

Outcome<Json> get_partition_offsets(const AdminRequest& request) {
  const auto partition = find_partition(request);
  if (!partition) return refuse(partition.error());
  const kafka::Partition name{request.http.parameter("topic"), partition->index};
  const auto first = find_offsets(request, {name}, kafka::earliest);
  if (!first) return refuse(first.error());
  const auto end = find_offsets(request, {name}, kafka::latest);
  if (!end) return refuse(end.error());
  return v3_resource(request, "KafkaPartitionWithOffsets", partition_path(name.topic, name.index) + "/offset",
                     {{"topic_name", name.topic},
                      {"partition_id", name.index},
                      {"earliest_offset", first->at(name)},
                      {"latest_offset", end->at(name)}});
}

Json replica_resource(const AdminRequest& request, const std::string& topic, const kafka::PartitionFacts& partition,
                      NodeId broker) {
  return v3_resource(request, "KafkaReplica",
                     fmt::format("{}/replicas/{}", partition_path(topic, partition.index), broker),
                     {{"topic_name", topic},
                      {"partition_id", partition.index},
                      {"broker_id", broker},
                      {"is_leader", broker == partition.leader},
                      {"is_in_sync", std::ranges::count(partition.in_sync, broker) > 0},
                      {"broker", v3_link(request, fmt::format("/brokers/{}", broker))}});
}

Outcome<Json> list_replicas(const AdminRequest& request) {
  const auto partition = find_partition(request);
  if (!partition) return refuse(partition.error());
  const std::string& topic = request.http.parameter("topic");
  Json replicas = Json::array();
  for (const NodeId broker : partition->replicas) replicas.push(replica_resource(request, topic, *partition, broker));
  return v3_list(request, "KafkaReplica", partition_path(topic, partition->index) + "/replicas", std::move(replicas));
}

Outcome<Json> list_replicas_of_broker(const AdminRequest& request) {
  const auto metadata = find_all_topics(request);
  if (!metadata) return refuse(metadata.error());
  const std::string& name = request.http.parameter("broker");
  const NodeId broker = whole_number<NodeId>(name).value_or(no_node);
  if (std::ranges::count(metadata->brokers, broker, &kafka::Broker::id) == 0)
    return refuse(Code::not_found, fmt::format("There is no broker '{}'.", name));
  Json replicas = Json::array();
  for (const auto& [topic, description] : metadata->topics)
    for (const kafka::PartitionFacts& partition : description->partitions)
      if (std::ranges::count(partition.replicas, broker) > 0)
        replicas.push(replica_resource(request, topic, partition, broker));
  return v3_list(request, "KafkaReplica", fmt::format("/brokers/{}/partition-replicas", broker), std::move(replicas));
}

Outcome<Json> get_replica(const AdminRequest& request) {
  return v3_select(list_replicas(request), request, "broker_id", "replica");
}

Json broker_ids(const std::vector<NodeId>& replicas) {
  Json ids = Json::array();
  for (const NodeId broker : replicas) ids.push(broker);
  return ids;
}

// "-" stands for all topics or all partitions.
Outcome<Json> get_reassignments(const AdminRequest& request) {
  const auto running = request.admin().list_reassignments();
  if (!running) return refuse(running.error());
  const std::string& topic = request.http.parameter("topic");
  Json items = Json::array();
  for (const auto& [partition, change] : *running) {
    if (topic != "-" && topic != partition.topic) continue;
    const std::string path = partition_path(partition.topic, partition.index);
    items.push(v3_resource(request, "KafkaReassignment", path + "/reassignment",
                           {{"topic_name", partition.topic},
                            {"partition_id", partition.index},
                            {"adding_replicas", broker_ids(change.adding)},
                            {"removing_replicas", broker_ids(change.removing)},
                            {"replicas", v3_link(request, path + "/replicas")}}));
  }
  Json list = v3_list(request, "KafkaReassignment", topic_path(topic) + "/partitions/-/reassignment", std::move(items));
  if (request.http.parameter("partition") == "-") return list;
  auto one = v3_select(std::move(list), request, "partition_id", "partition");
  return one ? one : refuse(Code::not_found, "The partition is not being reassigned.");
}

}  // namespace

void add_v3_partition_routes(const Routes& routes) {
  add_v3_route(routes, "GET", "/topics/{topic}/partitions", list_partitions);
  add_v3_route(routes, "GET", "/topics/{topic}/partitions/{partition}", get_partition);
  add_v3_route(routes, "GET", "/topics/{topic}/partitions/{partition}/replicas", list_replicas);
  add_v3_route(routes, "GET", "/topics/{topic}/partitions/{partition}/replicas/{replica}", get_replica);
  // The response has both offsets, whichever type is asked for.
  add_v3_route(routes, "GET", "/topics/{topic}/partitions/{partition}/offset", get_partition_offsets, {"offset_type"});
  add_v3_route(routes, "GET", "/topics/{topic}/partitions/{partition}/reassignment", get_reassignments);
  add_v3_route(routes, "GET", "/brokers/{broker}/partition-replicas", list_replicas_of_broker);
}

}  // namespace highwater::rest
