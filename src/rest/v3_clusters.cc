// API v3: the cluster and its brokers.
#include <fmt/core.h>

#include "rest/v3_resources.h"

namespace highwater::rest {
namespace {

Outcome<kafka::ClusterFacts> find_cluster(const AdminRequest& request) {
  return checked(request.admin().describe_cluster());
}

Outcome<Json> get_cluster(const AdminRequest& request) {
  const auto cluster = find_cluster(request);
  if (!cluster) return refuse(cluster.error());
  return v3_resource(request, "KafkaCluster", "",
                     {{"controller", v3_link(request, fmt::format("/brokers/{}", cluster->controller))},
                      {"acls", v3_link(request, "/acls")},
                      {"brokers", v3_link(request, "/brokers")},
                      {"broker_configs", v3_link(request, "/broker-configs")},
                      {"consumer_groups", v3_link(request, "/consumer-groups")},
                      {"topics", v3_link(request, "/topics")},
                      {"partition_reassignments", v3_link(request, "/topics/-/partitions/-/reassignment")}});
}

Outcome<Json> list_clusters(const AdminRequest& request) {
  auto cluster = get_cluster(request);
  if (!cluster) return cluster;
  AdminRequest parent = request;
  parent.cluster_url.resize(parent.cluster_url.rfind('/'));
  return v3_list(parent, "KafkaCluster", "", Json::array({*cluster}));
}

Outcome<Json> list_brokers(const AdminRequest& request) {
  const auto cluster = find_cluster(request);
  if (!cluster) return refuse(cluster.error());
  Json brokers = Json::array();
  for (const kafka::Broker& node : cluster->brokers) {
    const std::string path = fmt::format("/brokers/{}", node.id);
    brokers.push(v3_resource(request, "KafkaBroker", path,
                             {{"broker_id", node.id},
                              {"host", node.host},
                              {"port", node.port},
                              {"rack", node.rack.empty() ? Json() : Json(node.rack)},
                              {"configs", v3_link(request, path + "/configs")},
                              {"partition_replicas", v3_link(request, path + "/partition-replicas")}}));
  }
  return v3_list(request, "KafkaBroker", "/brokers", std::move(brokers));
}

Outcome<Json> get_broker(const AdminRequest& request) {
  return v3_select(list_brokers(request), request, "broker_id", "broker");
}

}  // namespace

void add_v3_cluster_routes(const Routes& routes) {
  routes.router.add("GET", "/v3/clusters", [&routes](const http::Request& request) {
    return to_response(call_v3(routes, request, list_clusters), plain_json);
  });
  add_v3_route(routes, "GET", "", get_cluster);
  add_v3_route(routes, "GET", "/brokers", list_brokers);
  add_v3_route(routes, "GET", "/brokers/{broker}", get_broker);
}

}  // namespace highwater::rest
