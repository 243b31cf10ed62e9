#include "broker/node/monitoring/endpoint_settings.h"

#include <algorithm>

#include "broker/node/listener_tls.h"
#include "common/http/url.h"
#include "common/machines/configs/authorizer_settings.h"
#include "common/machines/configs/values.h"

namespace highwater::node::monitoring {
namespace {

constexpr std::size_t token_bytes_min = 16;

bool is_secured(const configs::BrokerSettings& settings) {
  return configs::has_authorizer(settings.text) ||
         std::ranges::any_of(settings.listeners, [](const configs::Endpoint& each) {
           return each.protocol != configs::SecurityProtocol::plaintext;
         });
}

// Sharing the context of a Kafka listener also shares its certificate renewal.
Result<http::ListenerOptions> read_listener(std::string_view text, std::string_view tls_name,
                                            const NodeSecurity& security) {
  const auto url = http::Url::parse(text);
  if (!url || !url->user_info.empty() || (!url->target.empty() && url->target != "/"))
    return failure("highwater.http.listeners takes URLs of the form http://HOST:PORT or https://HOST:PORT");
  const io::Address address{url->host, url->port};
  if (url->scheme == "http") return http::ListenerOptions{address, nullptr};
  for (const auto& listener : security.tls_listeners()) {
    if (listener->server()->current() != nullptr &&
        (tls_name.empty() || http::equals_ignoring_case(tls_name, listener->name())))
      return http::ListenerOptions{address, std::const_pointer_cast<io::tls::ContextSource>(listener->server())};
  }
  return failure(
      "an https URL in highwater.http.listeners needs the certificate of an SSL or SASL_SSL listener: name one in "
      "highwater.http.tls.listener.name");
}

}  // namespace

Result<EndpointSettings> read_endpoint_settings(const configs::BrokerSettings& settings, const NodeSecurity& security) {
  const auto value = [&](const std::string& key) {
    const auto found = settings.text.find("highwater.http." + key);
    return found != settings.text.end() ? configs::trim(found->second) : std::string_view();
  };
  EndpointSettings result;
  for (const std::string_view url : http::split_list(value("listeners"))) {
    auto listener = read_listener(url, value("tls.listener.name"), security);
    if (!listener) return std::unexpected(listener.error());
    result.listeners.push_back(std::move(*listener));
  }
  if (!value("tls.listener.name").empty() &&
      std::ranges::none_of(result.listeners, [](const auto& each) { return each.tls != nullptr; }))
    return failure("highwater.http.tls.listener.name needs an https URL in highwater.http.listeners");
  for (const std::string_view host : http::split_list(value("allowed.hosts"))) {
    if (host != "*" && host.find_first_of(":/*") != std::string_view::npos)
      return failure("highwater.http.allowed.hosts takes * or host names without scheme, port and wildcards");
    result.allowed_hosts.emplace_back(host);
  }
  result.token = value("token");
  if (settings.text.contains("highwater.http.token") && result.token.size() < token_bytes_min)
    return failure("highwater.http.token needs at least 16 characters");
  const bool is_open = http::equals_ignoring_case(value("allow.anonymous"), "true");
  if (is_open && !result.token.empty())
    return failure("set only one of highwater.http.token and highwater.http.allow.anonymous");
  result.allows_anonymous = result.token.empty() && (is_open || !is_secured(settings));
  return result;
}

}  // namespace highwater::node::monitoring
