#include "broker/node/registry_client.h"

#include <fmt/core.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "common/auth/bearer/bearer_login.h"
#include "common/foundation/base/try.h"
#include "common/foundation/crypto/base64.h"
#include "common/http/url.h"
#include "common/io/tls/client_pem.h"
#include "common/machines/configs/endpoints.h"
#include "common/machines/configs/values.h"

namespace highwater::node {
namespace {

constexpr std::string_view url_key = "confluent.schema.registry.url";
constexpr std::string_view user_info_key = "confluent.basic.auth.user.info";
constexpr std::string_view token_key = "confluent.bearer.auth.token";
constexpr std::string_view tls_prefix = "confluent.ssl.";

// The value of the Authorization header; empty for none.
Result<std::string> authorization_of(const configs::ConfigReader& config, const http::Url& url) {
  const std::string source = configs::upper_case(config.text("confluent.basic.auth.credentials.source"));
  const std::string token = config.text(token_key);
  std::string user_info = config.text(user_info_key);
  if (source == "USER_INFO" && user_info.empty())
    return failure(fmt::format("confluent.basic.auth.credentials.source=USER_INFO needs {}", user_info_key));
  if (user_info.empty()) user_info = url.user_info;
  if (token.empty()) return user_info.empty() ? "" : "Basic " + crypto::encode_base64(user_info);
  if (!user_info.empty()) return failure(fmt::format("{} cannot be combined with a user and password", token_key));
  if (std::ranges::any_of(token, [](char c) { return static_cast<unsigned char>(c) <= ' '; }))
    return failure(fmt::format("{} must not contain blanks or line breaks", token_key));
  return "Bearer " + token;
}

Result<io::tls::ClientPem> load_stores_of(const configs::ConfigMap& config) {
  Properties own;  // without the listeners' ssl.* keys, which would otherwise be the defaults
  for (const auto& [name, value] : config)
    if (name.starts_with(tls_prefix)) own.emplace(name, value);
  return io::tls::load_client_pem(io::tls::Settings(own, "confluent."));
}

bool has_https_provider(const configs::ConfigMap& config) {
  const configs::ConfigReader reader(configs::Scope::broker, config);
  return reader.text("confluent.bearer.auth.issuer.endpoint.url").starts_with("https:");
}

Result<RegistryClient::Endpoint> endpoint_of(const configs::ConfigMap& config, const std::string& text) {
  const auto url = http::Url::parse(text);
  if (!url) return failure(fmt::format("{}: {}", url_key, url.error().text));
  if (url->host.empty() || url->target.contains('?'))
    return failure(fmt::format("{}: a URL needs a host and must have no query", url_key));
  RegistryClient::Endpoint endpoint{url->origin(), {}};
  io::HttpRequest& request = endpoint.request;
  request.url = endpoint.origin + url->target;
  if (request.url.ends_with('/')) request.url.pop_back();
  request.headers = {"Accept: application/vnd.schemaregistry.v1+json"};
  request.connect_timeout = Duration::from_seconds(2);
  HW_ASSIGN(const std::string authorization, authorization_of({configs::Scope::broker, config}, *url));
  if (!authorization.empty()) request.headers.push_back("Authorization: " + authorization);
  if (url->scheme != "https") return endpoint;
  HW_ASSIGN(const io::tls::ClientPem pem, load_stores_of(config));
  request.trusted_pem = pem.trusted;
  request.certificate_pem = pem.certificate;
  request.key_pem = pem.key;
  request.checks_host_name = pem.checks_host_name;
  return endpoint;
}

// A fixed token is in the endpoints already.
Result<http::ClientOptions> bearer_login_of(const configs::ConfigMap& config, std::string_view listener,
                                            const std::vector<RegistryClient::Endpoint>& endpoints) {
  const Properties values(config.begin(), config.end());
  Properties bearer = auth::bearer_settings(values, "confluent.");
  bearer.erase(auth::bearer_token_key);
  http::ClientOptions options;
  if (!auth::renews_tokens(bearer)) bearer.erase(auth::bearer_source_key);
  for (const RegistryClient::Endpoint& endpoint : endpoints)
    for (const std::string& header : endpoint.request.headers)
      if (header.starts_with("Authorization:")) options.authorization = header;
  if (has_https_provider(config)) {
    HW_ASSIGN(const io::tls::ClientPem pem, load_stores_of(config));
    options.tls = {pem.trusted, pem.certificate, pem.key, pem.checks_host_name};
  }
  if (const auto added = auth::add_bearer_login(bearer, values, options, listener); !added)
    return failure("confluent." + added.error().text);
  return options;
}

void warn_about_unused_keys(const configs::ConfigMap& config, const std::vector<RegistryClient::Endpoint>& endpoints,
                            std::vector<std::string>& warnings) {
  const bool has_tls = has_https_provider(config) ||
                       std::ranges::any_of(endpoints, [](const auto& one) { return one.origin.starts_with("https:"); });
  for (const auto& [name, value] : config) {
    const bool is_ours = name.starts_with("confluent.") || name.starts_with("highwater.schema.");
    if (!is_ours || name == url_key || configs::find_config(configs::Scope::broker, name) == nullptr) continue;
    if (endpoints.empty() || (name.starts_with(tls_prefix) && !has_tls))
      warnings.push_back(fmt::format("Configuration '{}' has no effect without {}{}.", name,
                                     endpoints.empty() ? "" : "an https URL in ", url_key));
  }
}

}  // namespace

Result<std::shared_ptr<RegistryClient>> RegistryClient::load(const configs::ConfigMap& config,
                                                             std::string_view listener,
                                                             std::vector<std::string>& warnings) {
  std::vector<Endpoint> endpoints;
  for (const std::string& url : configs::ConfigReader(configs::Scope::broker, config).list(url_key)) {
    HW_ASSIGN(endpoints.emplace_back(), endpoint_of(config, url));
  }
  warn_about_unused_keys(config, endpoints, warnings);
  if (endpoints.empty()) return nullptr;
  HW_ASSIGN(http::ClientOptions login, bearer_login_of(config, listener, endpoints));
  for (Endpoint& endpoint : endpoints)
    for (const http::Field& field : login.headers) endpoint.request.headers.push_back(field.name + ": " + field.value);
  return std::make_shared<RegistryClient>(std::move(endpoints), std::move(login.authorize));
}

io::Task<Result<schema::Registration>> RegistryClient::look_up(io::Reactor& reactor, schema::Policy policy,
                                                               records::SchemaUse use) {
  return worker_.call<Result<schema::Registration>>(
      reactor, [this, policy = std::move(policy), use] { return ask_each(policy, use); });
}

Result<schema::Registration> RegistryClient::ask_each(const schema::Policy& policy, const records::SchemaUse& use) {
  std::string failures;
  for (std::size_t i = 0; i < endpoints_.size() && !worker_.stopping(); ++i) {
    const std::size_t index = (preferred_ + i) % endpoints_.size();
    const auto get = [&](const std::string& target) -> Result<schema::RegistryResponse> {
      io::HttpRequest request = endpoints_[index].request;
      request.url += target;
      if (authorize_) {
        const auto authorization = authorize_(worker_.stopping());
        if (!authorization) return failure(authorization.error().text);
        request.headers.push_back("Authorization: " + *authorization);
      }
      HW_ASSIGN(io::HttpResponse response, io::send_http_request(request, worker_.stopping()));
      return schema::RegistryResponse{response.status, std::move(response.body)};
    };
    auto answer = schema::look_up(policy, use, get);
    if (answer) {
      preferred_ = index;
      return answer;
    }
    failures += fmt::format("{}{}: {}", failures.empty() ? "" : "; ", endpoints_[index].origin, answer.error().text);
  }
  return failure(std::move(failures));
}

schema::CheckerOptions checker_options(const configs::ConfigMap& config) {
  const configs::ConfigReader reader(configs::Scope::broker, config);
  return {.cache_size = static_cast<std::size_t>(reader.integer("confluent.schema.registry.max.cache.size")),
          .missing_ttl = Duration::from_seconds(reader.integer("confluent.missing.id.cache.ttl.sec")),
          .wait_max = Duration::from_ms(reader.integer("highwater.schema.validation.wait.ms"))};
}

}  // namespace highwater::node
