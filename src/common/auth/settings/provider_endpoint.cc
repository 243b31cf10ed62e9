#include "common/auth/settings/provider_endpoint.h"

#include <algorithm>

#include "common/io/linux/identity/local_sources.h"
#include "common/io/tls/client_pem.h"
#include "common/machines/sasl/text.h"

namespace highwater::auth {
namespace {

bool is_supported_tls_option(std::string_view name) {
  return name.starts_with("ssl.truststore.") || name.starts_with("ssl.keystore.") || name == "ssl.key.password" ||
         name == "ssl.endpoint.identification.algorithm" || name == "ssl.protocol";
}

Result<io::tls::ClientPem> load_tls_options(const sasl::LoginModule& entry) {
  for (const auto& [name, value] : entry.options)
    if (name.starts_with("ssl.") && !is_supported_tls_option(name))
      return failure("the option " + name +
                     " is not supported; only the key store and trust store options and "
                     "ssl.endpoint.identification.algorithm apply to the OAuth provider");
  return io::tls::load_client_pem(io::tls::Settings(entry.options));
}

}  // namespace

Result<ProviderEndpoint> ProviderEndpoint::read(const SaslSettings& settings, std::string_view key) {
  constexpr const char* allow_list = "org.apache.kafka.sasl.oauthbearer.allowed.urls";
  ProviderEndpoint endpoint{std::string(key)};
  const std::string url = settings.text(key);
  const auto allowed = split_list(settings.system_property(allow_list));
  if (!allowed.empty() && std::ranges::count(allowed, url) == 0)
    return failure(endpoint.key + " is not listed in -D" + allow_list);
  if (std::string_view path = url; sasl::consume(path, "file:") && !path.empty()) {
    endpoint.file = path;
    return endpoint;
  }
  if (!url.starts_with("https://") && !url.starts_with("http://"))
    return failure(endpoint.key + " must be a URL that starts with https://, http:// or file:");
  const auto tls = load_tls_options(settings.login_module());
  if (!tls) return settings.jaas_failure(tls.error().text);
  endpoint.request.url = url;
  endpoint.request.headers = {"Accept: application/json"};
  endpoint.request.trusted_pem = tls->trusted;
  endpoint.request.certificate_pem = tls->certificate;
  endpoint.request.key_pem = tls->key;
  endpoint.request.checks_host_name = tls->checks_host_name;
  endpoint.request.connect_timeout = settings.milliseconds("sasl.login.connect.timeout.ms");
  endpoint.request.timeout = endpoint.request.connect_timeout + settings.milliseconds("sasl.login.read.timeout.ms");
  return endpoint;
}

Result<io::HttpResponse> ProviderEndpoint::fetch(const std::atomic<bool>& cancelled) const {
  if (file.empty()) {
    auto response = io::send_http_request(request, cancelled);
    if (!response) return failure(key + ": " + response.error().text);
    return response;
  }
  auto content = io::read_credential_file(file);
  if (!content) return failure(key + ": " + content.error().text);
  return io::HttpResponse{200, std::move(*content)};
}

}  // namespace highwater::auth
