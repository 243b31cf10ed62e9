#include "toolkit/service_client/served_cluster.h"

#include <fmt/core.h>

#include "client/admin/nodes.h"
#include "toolkit/framework/session.h"

namespace highwater::services {

Result<std::string> served_cluster_id(const Endpoint& endpoint, const tools::ServiceKind& service) {
  const bool is_connect = service.key == tools::connect_service.key, is_sql = service.key == tools::sql_service.key;
  const char* const route = is_connect ? "/" : is_sql ? "/info" : "/v1/metadata/id";
  const auto response = endpoint.client.send({.url = endpoint.url + route});
  if (!response) return failure(response.error().text);
  if (is_unknown_route(*response) || response->status == 404) return "";
  if (!response->ok())
    return std::unexpected(
        Failure{.text = fmt::format("it responded with {} {}", response->status, http::reason_phrase(response->status)),
                .code = response->status});
  const Json body = Json::parse(response->body).value_or(Json());
  const Json& id = is_connect ? body["kafka_cluster_id"]
                   : is_sql   ? body["KsqlServerInfo"]["kafkaClusterId"]
                              : body["scope"]["clusters"]["kafka-cluster"];
  if (id.is_null() || id.text().empty()) return failure("it does not currently report a Kafka cluster ID");
  return id.text();
}

Result<std::string> chosen_cluster_id(const tools::ClusterChoice& choice) {
  tools::Connection connection{
      .servers = choice.servers, .properties = choice.client.settings, .audience = tools::Connection::Audience::people};
  // The command's own connection warns about the other keys.
  std::erase_if(connection.properties, [](const auto& entry) {
    return entry.first != "security.protocol" && !entry.first.starts_with("ssl.") && !entry.first.starts_with("sasl.");
  });
  const auto session = tools::Session::open(connection);
  if (!session) return failure(session.error().config_error.value_or(session.error().text));
  const auto cluster = (*session)->call("describeCluster", client::admin::describe_cluster((*session)->admin()));
  if (!cluster) return failure(cluster.error().text);
  return cluster->id;
}

Endpoint anonymous_local_endpoint(const tools::ServiceKind& service) {
  return {fmt::format("http://{}", service.local_address), http::Client()};
}

}  // namespace highwater::services
