// The REST proxy as a service.
#include "common/http/url.h"
#include "rest/consumer_instances.h"

namespace highwater::rest {
namespace {

constexpr kafka::Milliseconds idle_client_check{60'000};
constexpr Duration client_idle_limit = Duration::from_seconds(300);

std::string read_advertised_url(services::Settings& settings) {
  const std::vector<std::string> urls = settings.list("advertised.listeners");
  if (urls.empty()) return {};
  const auto url = http::Url::parse(urls.front());
  if (!url || url->host.empty()) settings.reject("advertised.listeners", "expected a URL such as https://host:8082");
  return url ? url->origin() + url->target.substr(0, url->target.find_last_not_of('/') + 1) : "";
}

class RestService final : public services::Service {
 public:
  explicit RestService(services::Context& context)
      : clients_(context),
        consumers_(context, clients_),
        routes_{context, context.router(), clients_, read_advertised_url(context.settings())},
        expiry_(context.runtime().create_task([this] {
          clients_.close_idle(client_idle_limit);
          return idle_client_check;
        })) {
    add_event_routes(routes_);
    if (context.settings().flag("api.v2.enable").value_or(true)) {
      add_v2_produce_routes(routes_);
      add_v2_metadata_routes(routes_);
      add_v2_consumer_routes(routes_, consumers_);
    }
    if (context.settings().flag("api.v3.enable").value_or(true)) {
      add_v3_produce_routes(routes_);
      add_v3_cluster_routes(routes_);
      add_v3_topic_routes(routes_);
      add_v3_partition_routes(routes_);
      add_v3_config_routes(routes_);
      add_v3_group_routes(routes_);
      add_v3_acl_routes(routes_);
    }
    // Serving these routes in spite of such a list would be unsafe.
    for (const char* key : {"api.endpoints.allowlist", "api.endpoints.blocklist"})
      if (!context.settings().text(key).empty()) context.settings().reject(key, "is not supported: use ACLs");
  }

  Result<void> start() override {
    expiry_.wake();
    return {};
  }

  void write_metrics(metrics::TextWriter& out) override {
    clients_.write_metrics(out);
    consumers_.write_metrics(out);
  }

  void evict_idle() override {
    clients_.close_idle({});
    consumers_.drop_prefetched();
  }

  void stop() override {
    expiry_.stop();
    clients_.cancel();
    consumers_.close_all();
  }

 private:
  ClientPool clients_;
  ConsumerInstances consumers_;
  Routes routes_;
  kafka::Task expiry_;
};

Properties dev_settings(const services::DevEnvironment& environment) {
  Properties properties{{"schema.registry.url", environment.registry_url}};
  // Without a password of its own, the proxy calls the registry as each user.
  for (const auto& [key, value] : environment.http_client)
    if (key.starts_with("ssl.")) properties["schema.registry." + key] = value;
  return properties;
}

}  // namespace
}  // namespace highwater::rest

namespace highwater::services {

ServiceSpec rest_service() {
  return {.verb = "rest",
          .title = "REST proxy",
          .port = 8082,
          .client_prefixes = {"", "client."},
          .create = [](Context& context) -> Result<std::unique_ptr<Service>> {
            return std::make_unique<rest::RestService>(context);
          },
          .dev_settings = rest::dev_settings};
}

}  // namespace highwater::services
