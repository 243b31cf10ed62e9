// `highwater console`: the web application and its API.
#include <fmt/format.h>

#include <functional>
#include <list>
#include <string>
#include <vector>

#include "console/assets.h"
#include "console/cluster_console.h"
#include "console/cluster_context.h"
#include "console/oidc_settings.h"

namespace highwater::console {
namespace {

// The probes and metrics also stay at the root. Without this, a probe through the proxy would get the page, with 200.
void repeat_routes_below(const std::string& base, http::Router& router) {
  const std::vector<http::Route> routes = router.routes();
  for (const http::Route& route : routes) {
    if (route.handler) {
      router.add(route.method, base + route.pattern, route.handler, route.options);
    } else {
      router.add_async(route.method, base + route.pattern, route.async_handler, route.options);
    }
  }
}

class Console final : public services::Service {
 public:
  explicit Console(services::Context& context)
      : maintenance_(context.runtime().create_task([this] { return maintain_logins(); })) {
    const Mount first = read_first_mount(context.settings());
    if (!first.base.empty()) repeat_routes_below(first.base, context.router());
    clusters_.emplace_back(context, first);
    for (const std::string& name : read_further_clusters(context.settings(), first)) {
      ClusterContext& further = contexts_.emplace_back(context, first.base, name);
      clusters_.emplace_back(further, further.mount());
      further.report_settings();
    }
    context.set_session_lookup([this](const http::Request& request) { return session_principal(request); });
    context.router().add("GET", first.base + "/api/clusters", [this](const http::Request&) { return list_clusters(); },
                         {.run = http::Run::loop, .access = http::Access::open});
    // The query is the page's own state.
    context.router().add("GET", "/{path...}", std::bind_front(serve_asset, first.base),
                         {.run = http::Run::loop, .access = http::Access::open, .accepts = {"*"}});
  }

  Result<void> start() override {
    for (ClusterConsole& cluster : clusters_) cluster.start();
    if (!contexts_.empty()) maintenance_.wake();
    return {};
  }

  void evict_idle() override {
    for (ClusterConsole& cluster : clusters_) cluster.evict_idle();
  }

  void stop() override {
    maintenance_.stop();
    for (ClusterConsole& cluster : clusters_) cluster.stop();
  }

 private:
  kafka::Milliseconds maintain_logins() {
    const kafka::BlockingScope blocking;
    for (ClusterContext& context : contexts_) context.maintain();
    return kafka::Milliseconds(1000);
  }

  std::string session_principal(const http::Request& request) {
    for (ClusterConsole& cluster : clusters_)
      if (request.path().starts_with(cluster.mount().api_path() + '/')) return cluster.sessions().principal_of(request);
    return {};
  }

  // Open, because the login page offers the clusters.
  http::Response list_clusters() const {
    Json list = Json::array();
    for (const ClusterConsole& cluster : clusters_)
      list.push(Json::object({{"name", cluster.mount().name}, {"path", cluster.mount().path}}));
    return as_data(http::Response::json(200, list));
  }

  std::list<ClusterContext> contexts_;  // of the further clusters
  std::list<ClusterConsole> clusters_;  // refer to the contexts
  kafka::Task maintenance_;
};

Properties console_dev_settings(const services::DevEnvironment& environment) {
  Properties properties;
  const std::pair<std::string, std::string> urls[] = {
      {"schema.registry.url", environment.registry_url},
      {"connect.url", environment.connect_url},
      {"ksql.url", environment.sql_url},
      {"highwater.console.metrics.urls", fmt::format("{}", fmt::join(environment.metrics_urls, ","))}};
  for (const auto& [key, url] : urls) {
    if (url.empty()) continue;
    properties.emplace(key, url);
    for (const auto& [name, value] : environment.http_client)
      if (name.starts_with("ssl.")) properties.emplace(key.substr(0, key.rfind('.') + 1) + name, value);
  }
  return properties;
}

}  // namespace
}  // namespace highwater::console

namespace highwater::services {

ServiceSpec console_service() {
  return {.verb = "console",
          .title = "Console",
          .port = 9021,
          .limits = {.stream_threads = 256},
          .create = [](Context& context) -> Result<std::unique_ptr<Service>> {
            return std::make_unique<console::Console>(context);
          },
          .dev_settings = console::console_dev_settings,
          .has_own_login = console::has_oidc_login};
}

}  // namespace highwater::services
