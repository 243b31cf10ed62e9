#include "rest/v3_resources.h"

#include <fmt/core.h>

#include "common/http/url.h"

namespace highwater::rest {
namespace {

// /topics/orders/partitions/0 becomes crn:///kafka=ID/topic=orders/partition=0.
std::string resource_name(const AdminRequest& request, std::string_view path) {
  std::string name = "crn:///kafka=" + request.cluster_id;
  const std::vector<std::string_view> parts = http::split_list(path, '/');
  for (std::size_t i = 0; i < parts.size(); i += 2) {
    const bool has_value = i + 1 < parts.size();
    const std::string_view kind = has_value ? parts[i].substr(0, parts[i].size() - 1) : parts[i];
    name += fmt::format("/{}{}{}", kind, has_value ? "=" : "", has_value ? parts[i + 1] : "");
  }
  return name;
}

}  // namespace

Json v3_resource(const AdminRequest& request, std::string_view kind, const std::string& path,
                 std::initializer_list<Json::Member> members) {
  const Json metadata =
      Json::object({{"self", request.cluster_url + path}, {"resource_name", resource_name(request, path)}});
  Json resource = Json::object({{"kind", kind}, {"metadata", metadata}, {"cluster_id", request.cluster_id}});
  for (const Json::Member& member : members) resource.add(member.key, member.value);
  return resource;
}

Json v3_list(const AdminRequest& request, std::string_view kind, const std::string& path, Json items) {
  Json list = Json::object({{"kind", fmt::format("{}List", kind)},
                            {"metadata", Json::object({{"self", request.cluster_url + path}, {"next", nullptr}})}});
  list.add("data", std::move(items));
  return list;
}

Json v3_link(const AdminRequest& request, const std::string& path) {
  return Json::object({{"related", request.cluster_url + path}});
}

Outcome<Json> v3_select(Outcome<Json> list, const AdminRequest& request, std::string_view member,
                        std::string_view parameter) {
  if (!list) return list;
  const std::string& wanted = request.http.parameter(parameter);
  for (const Json& item : (*list)["data"].items())
    if (item[member].text() == wanted) return item;
  return refuse(Code::not_found, fmt::format("There is no {} '{}'.", parameter, wanted));
}

std::string topic_path(std::string_view topic) { return "/topics/" + http::escape(topic); }

std::string partition_path(std::string_view topic, std::int32_t partition) {
  return fmt::format("{}/partitions/{}", topic_path(topic), partition);
}

Outcome<Json> call_v3(const Routes& routes, const http::Request& request, AdminHandler handler) {
  const auto client = routes.clients.client_of(request);
  if (!client) return refuse(client.error());
  const auto cluster = AdminRequest{request, **client}.admin().describe_cluster();
  if (!cluster) return refuse(cluster.error());
  if (const std::string& id = request.parameter("cluster"); !id.empty() && id != cluster->id)
    return refuse(Code::not_found, fmt::format("There is no cluster '{}'; this one is '{}'.", id, cluster->id));
  auto body = handler({request, **client, cluster->id, routes.base_url(request) + "/v3/clusters/" + cluster->id});
  if (!body && body.error().code == Code::topic_not_found) body.error().code = Code::unknown_topic_v3;
  if (!body && body.error().code == Code::partition_not_found) body.error().code = Code::not_found;
  if (!body && body.error().code == Code::invalid_body) body.error().code = Code::bad_request;
  return body;
}

void add_v3_route(const Routes& routes, std::string_view method, std::string_view pattern, AdminHandler handler,
                  http::Accepts accepts) {
  routes.router.add(method, fmt::format("/v3/clusters/{{cluster}}{}", pattern),
                    [&routes, handler](const http::Request& request) {
                      return to_response(call_v3(routes, request, handler), plain_json);
                    },
                    {.accepts = std::move(accepts)});
}

}  // namespace highwater::rest
