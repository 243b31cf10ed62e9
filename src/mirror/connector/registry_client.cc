#include "mirror/connector/registry_client.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/auth/bearer/bearer_login.h"
#include "common/foundation/base/try.h"
#include "mirror/clusters/clusters.h"

namespace highwater::connect::offset_mirror {

Result<void> add_registry_login(const Config& config, const std::string& side, http::ClientOptions& options) {
  const std::string prefix = side + ".schema.registry.";
  if (const std::string_view login = config.text(prefix + "basic.auth.user.info"); !login.empty()) {
    const std::size_t colon = std::min(login.find(':'), login.size());
    options.authorization =
        http::basic_authorization(login.substr(0, colon), login.substr(std::min(colon + 1, login.size())));
  }
  const Properties bearer = auth::bearer_settings(config.values(), prefix);
  // The worker's own login never goes to a registry that a connector names.
  const kafka::Config own = mirroring::given_client_settings(
      config, side == "source" ? mirroring::Side::source : mirroring::Side::target, ClientKind::admin);
  if (auth::bearer_source(bearer) == auth::inherited_bearer_source && !own.contains("sasl.jaas.config"))
    return failure(fmt::format("{} needs {}.cluster.sasl.jaas.config", auth::inherited_bearer_source, side));
  return auth::add_bearer_login(bearer, {own.begin(), own.end()}, options);
}

TaskResult<RegistryClient> RegistryClient::create(const Config& config, std::string side, TaskContext& context) {
  const std::string prefix = side + ".schema.registry.";
  auto tls = http::load_client_tls(config.values(), prefix);  // also for the OAuth provider
  if (!tls) return fatal(tls.error().text);
  http::ClientOptions options{.tls = std::move(*tls), .timeout = Duration::from_ms(config.integer("admin.timeout.ms"))};
  if (const auto added = add_registry_login(config, side, options); !added) return fatal(added.error().text);
  HW_ASSIGN(web::Target target, web::Target::create(config, prefix, std::move(options), context));
  return RegistryClient(std::move(target), config.list(prefix + "url"), std::move(side));
}

std::string RegistryClient::describe(const http::Response& response) const {
  return web::describe("The " + side_ + "'s registry", response);
}

TaskResult<http::Response> RegistryClient::send(std::string method, const std::string& path, const Json& body) {
  const std::string text = body.is_null() ? "" : body.dump();
  TaskError error;
  for (std::size_t i = 0; i < urls_.size(); ++i) {
    auto response = target_.send({method,
                                  web::without_final_slashes(urls_.front()) + path,
                                  {{"Content-Type", "application/vnd.schemaregistry.v1+json"}},
                                  text});
    if (response && (response->status == 401 || response->status == 403)) return fatal(describe(*response));
    if (response && !web::is_transient(response->status)) return response;
    error = response ? retriable(describe(*response)).error() : response.error();
    if (!response) error.text = fmt::format("The {}'s registry: {}", side_, error.text);
    std::ranges::rotate(urls_, urls_.begin() + 1);
  }
  return std::unexpected(std::move(error));
}

TaskResult<Json> RegistryClient::get(const std::string& path) {
  HW_ASSIGN(const http::Response response, send("GET", path));
  if (response.status == 404 || response.status == 405) return Json();
  if (!response.ok()) return fatal(describe(response));
  auto json = Json::parse(response.body);
  if (!json) return fatal(fmt::format("The {}'s registry did not respond with JSON; check its URL", side_));
  return std::move(*json);
}

}  // namespace highwater::connect::offset_mirror
