#include "console/connect_proxy.h"

#include <chrono>
#include <functional>
#include <utility>

#include "common/http/url.h"
#include "common/io/linux/wait.h"
#include "console/api.h"

namespace highwater::console {
namespace {

using services::ConnectCluster;
using services::ConnectClusters;
using services::ConnectWorker;

constexpr std::string_view clusters_path = "/highwater/clusters";
constexpr std::chrono::seconds slow_failure_time{2}, outage_time{30};

// Removes the prefix and the segment after it, and returns that segment. Empty if the path begins otherwise.
std::string take_segment(std::string_view& path, std::string_view prefix) {
  if (!path.starts_with(prefix)) return "";
  path.remove_prefix(prefix.size());
  const std::string_view segment = path.substr(0, path.find('/'));
  path.remove_prefix(segment.size());
  return http::unescape(segment).value_or(std::string(segment));
}

ConnectRoute route_to(const std::vector<ConnectWorker>& workers, Json members = {}) {
  ConnectRoute route{.members = std::move(members)};
  for (const ConnectWorker& worker : workers) route.urls.push_back(worker.url);
  return route;
}

Outcome<ConnectRoute> own_response(const ConnectClusters& clusters, Result<Json> body) {
  if (!body) return refuse(502, "Connect: " + body.error().text);
  ConnectRoute route{.members = std::move(*body)};
  for (const ConnectCluster& cluster : clusters.all) route.sources.push_back(cluster.worker());
  return route;
}

Json describe_clusters(const ConnectClusters& clusters) {
  Json names = Json::array(), missing = Json::array();
  for (const ConnectCluster& cluster : clusters.all) names.push(cluster.name);
  for (const auto& [url, error] : clusters.unanswered)
    missing.push(Json::object({{"cause", error.text}, {"is_outage", error.code != 401 && error.code != 403}}));
  for (const std::string& url : clusters.foreign_urls)
    missing.push(Json::object({{"cause", url + " serves another Kafka cluster"}, {"is_outage", false}}));
  return Json::object({{"clusters", names}, {"missing", missing}});
}

// Null if any cluster will do. `rest` is the path after the connector's name, if it has one.
Result<const ConnectCluster*> cluster_for(const ConnectClusters& clusters, const http::ClientRequest& request,
                                          const std::string& connector, std::string_view rest,
                                          const std::string& chosen) {
  const Json body = Json::parse(request.body).value_or(Json());
  if (request.method == "PUT" && rest == "/config") return clusters.place(connector, body, chosen);
  if (!connector.empty()) return clusters.find(connector, chosen);
  if (rest == "/connectors") return clusters.place(body["name"].text(), body["config"], chosen);
  const std::string plugin = take_segment(rest, "/connector-plugins/");
  if (plugin.empty()) return nullptr;
  return clusters.place("", body.is_object() ? body : Json::object({{"connector.class", plugin}}), chosen);
}

// The editor shows where the connector will run.
ConnectRoute validate_on(const ConnectCluster& cluster, const http::ClientRequest& request) {
  const Json config = Json::parse(request.body).value_or(Json());
  return route_to(cluster.workers,
                  Json::object({{"cluster", cluster.name}, {"warning", ignored_keys_warning(cluster, config)}}));
}

}  // namespace

Result<http::Response, http::ClientError> ConnectProxy::send_unless_silent(const ConnectWorker& worker,
                                                                           http::ClientRequest request) {
  const Instant slow_after = io::deadline_after(slow_failure_time);
  {
    const MutexLock lock(mutex_);
    if (const auto outage = outages_.find(worker.url); outage != outages_.end()) {
      if (!io::has_passed(outage->second.retry_at)) return std::unexpected(outage->second.error);
      outage->second.retry_at = io::deadline_after(outage_time);  // only this request waits for it
    }
  }
  const bool reads = request.method == "GET";
  auto response = worker.send(std::move(request));
  const MutexLock lock(mutex_);
  outages_.erase(worker.url);
  if (reads && !response && io::has_passed(slow_after))
    outages_[worker.url] = {io::deadline_after(outage_time), response.error()};
  return response;
}

ConnectClusters ConnectProxy::discover(std::vector<ConnectWorker> workers) {
  for (ConnectWorker& worker : workers) worker.send = std::bind_front(&ConnectProxy::send_unless_silent, this, worker);
  const kafka::BlockingScope blocking;
  return ConnectClusters::discover(workers);
}

Outcome<ConnectRoute> ConnectProxy::route(const std::vector<ConnectWorker>& workers, http::ClientRequest& request) {
  const std::string target = request.url;
  std::string_view path = std::string_view(target).substr(0, target.find('?'));
  const std::string query = target.substr(path.size());
  const std::string chosen = take_segment(path, "/clusters/");
  request.url = std::string(path.empty() ? "/" : path) + query;
  const ConnectClusters clusters = workers.size() == 1 && chosen.empty() ? ConnectClusters() : discover(workers);
  if (path == clusters_path) return own_response(clusters, describe_clusters(clusters));
  if (clusters.all.empty() && chosen.empty()) return route_to(workers);
  const auto candidates = clusters.named(chosen);
  if (!candidates && clusters.unanswered.empty()) return refuse(404, candidates.error().text);
  if (!candidates) return own_response(clusters, std::unexpected(clusters.unanswered.begin()->second));
  if (!clusters.are_several()) return route_to(candidates->front()->workers);

  const bool reads = request.method == "GET";
  if (reads && path == "/connectors") return own_response(clusters, clusters.list_connectors(query, chosen));
  if (reads && path == "/connector-plugins") return own_response(clusters, clusters.list_plugins(query, chosen));
  const std::string connector = take_segment(path, "/connectors/");
  const auto found = cluster_for(clusters, request, connector, path, chosen);
  if (!found) {
    const bool is_ambiguous = found.error().cause == Failure::Cause::invalid_value;
    return refuse(409, found.error().text + (is_ambiguous ? " Open the connector from the list of connectors." : ""));
  }
  if (*found == nullptr) return route_to(candidates->front()->workers);
  if (request.method == "PUT" && (path == "/resume" || path == "/pause"))
    if (const auto allowed = clusters.check_may_start(**found, connector); !allowed)
      return refuse(409, allowed.error().text);
  if (request.method == "PUT" && path.ends_with("/validate")) return validate_on(**found, request);
  if (!reads || connector.empty() || path != "/status" || (*found)->statuses.at(connector).is_null())
    return route_to((*found)->workers);
  Json status = (*found)->statuses.at(connector);
  status.set("cluster", (*found)->name);
  status.set("is_apache", (*found)->is_apache);
  return own_response(clusters, status);
}

}  // namespace highwater::console
