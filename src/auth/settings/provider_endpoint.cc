#include "auth/settings/provider_endpoint.h"

#include <openssl/pem.h>

#include <algorithm>

#include "io/linux/identity/local_sources.h"
#include "io/tls/stores.h"
#include "machines/sasl/text.h"

namespace highwater::auth {
namespace {

Result<std::string> trusted_authorities(const sasl::LoginModule& entry) {
  for (const auto& [name, value] : entry.options)
    if (name.starts_with("ssl.") && !name.starts_with("ssl.truststore.") && name != "ssl.protocol")
      return failure("the option " + name + " is not supported; only ssl.truststore.* applies to the OAuth provider");
  const auto store = io::tls::load_stores(io::tls::Settings(entry.options));
  if (!store) return std::unexpected(store.error());
  if (store->trusted.empty()) return "";
  const io::tls::Bio pem = io::tls::memory_writer();
  for (const io::tls::Certificate& certificate : store->trusted)
    if (PEM_write_bio_X509(pem.get(), certificate.get()) != 1) return failure(io::tls::take_error());
  return io::tls::written_text(pem);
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
  auto trusted = trusted_authorities(settings.login_module());
  if (!trusted) return settings.jaas_failure(trusted.error().text);
  endpoint.request.url = url;
  endpoint.request.headers = {"Accept: application/json"};
  endpoint.request.trusted_pem = std::move(*trusted);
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
