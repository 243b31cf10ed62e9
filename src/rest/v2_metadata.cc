// API v2: brokers, topics and partitions.
#include <algorithm>

#include "rest/metadata.h"

namespace highwater::rest {
namespace {

Json v2_partition(const kafka::PartitionFacts& partition) {
  Json replicas = Json::array();
  for (const NodeId broker : partition.replicas)
    replicas.push(Json::object({{"broker", broker},
                                {"leader", broker == partition.leader},
                                {"in_sync", std::ranges::count(partition.in_sync, broker) > 0}}));
  return Json::object({{"partition", partition.index}, {"leader", partition.leader}, {"replicas", replicas}});
}

Outcome<Json> v2_get_root(const AdminRequest&) { return Json::object(); }

Outcome<Json> v2_list_brokers(const AdminRequest& request) {
  const auto cluster = checked(request.admin().describe_cluster());
  if (!cluster) return refuse(cluster.error());
  Json ids = Json::array();
  for (const kafka::Broker& node : cluster->brokers) ids.push(node.id);
  return Json::object({{"brokers", ids}});
}

Outcome<Json> v2_list_topics(const AdminRequest& request) {
  const auto metadata = find_all_topics(request);
  if (!metadata) return refuse(metadata.error());
  Json names = Json::array();
  for (const auto& [name, topic] : metadata->topics) names.push(name);
  return names;
}

Outcome<Json> v2_list_partitions(const AdminRequest& request) {
  const auto topic = find_topic(request);
  if (!topic) return refuse(topic.error());
  Json partitions = Json::array();
  for (const kafka::PartitionFacts& partition : topic->partitions) partitions.push(v2_partition(partition));
  return partitions;
}

Outcome<Json> v2_get_topic(const AdminRequest& request) {
  const std::string& name = request.http.parameter("topic");
  auto partitions = v2_list_partitions(request);
  if (!partitions) return partitions;
  HW_ASSIGN(const auto settings,
            checked(request.admin("Topic '" + name + "'").describe_settings(kafka::Owner::topic, name)));
  Json configs = Json::object();
  for (const auto& [key, setting] : settings) configs.add(key, setting.value ? Json(*setting.value) : Json());
  return Json::object({{"name", name}, {"configs", configs}, {"partitions", *partitions}});
}

Outcome<Json> v2_get_partition(const AdminRequest& request) {
  const auto partition = find_partition(request);
  if (!partition) return refuse(partition.error());
  return v2_partition(*partition);
}

Outcome<Json> v2_get_offsets(const AdminRequest& request) {
  const auto partition = find_partition(request);
  if (!partition) return refuse(partition.error());
  const kafka::Partition name{request.http.parameter("topic"), partition->index};
  const auto first = find_offsets(request, {name}, kafka::earliest);
  if (!first) return refuse(first.error());
  const auto end = find_offsets(request, {name}, kafka::latest);
  if (!end) return refuse(end.error());
  return Json::object({{"beginning_offset", first->at(name)}, {"end_offset", end->at(name)}});
}

}  // namespace

void add_v2_metadata_routes(const Routes& routes) {
  const auto add = [&](std::string_view pattern, AdminHandler handler) {
    routes.router.add("GET", pattern, [&routes, handler](const http::Request& request) {
      const auto client = routes.clients.client_of(request);
      return to_response(client ? handler({request, **client}) : refuse(client.error()), v2_media_type(request));
    });
  };
  add("/", v2_get_root);
  add("/brokers", v2_list_brokers);
  add("/topics", v2_list_topics);
  add("/topics/{topic}", v2_get_topic);
  add("/topics/{topic}/partitions", v2_list_partitions);
  add("/topics/{topic}/partitions/{partition}", v2_get_partition);
  add("/topics/{topic}/partitions/{partition}/offsets", v2_get_offsets);
}

}  // namespace highwater::rest
