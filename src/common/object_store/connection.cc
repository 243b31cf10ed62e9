#include "common/object_store/connection.h"

#include <arpa/inet.h>
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

#include "common/foundation/base/system_files.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/io/linux/identity/local_sources.h"

namespace highwater::object_store {
namespace {

// `network` is ADDRESS/BITS.
bool is_in_network(const std::string& host, std::string_view network) {
  const std::size_t slash = network.find('/');
  const int family = host.contains(':') ? AF_INET6 : AF_INET;
  const auto bits = whole_number<std::size_t>(network.substr(slash + 1));
  std::array<std::uint8_t, 16> left{}, right{};
  if (!bits || *bits > 128 || inet_pton(family, host.c_str(), left.data()) != 1 ||
      inet_pton(family, std::string(network.substr(0, slash)).c_str(), right.data()) != 1)
    return false;
  for (std::size_t bit = 0; bit < *bits; ++bit)
    if (((left[bit / 8] ^ right[bit / 8]) & (0x80 >> (bit % 8))) != 0) return false;
  return true;
}

bool is_exempt(const http::Url& url, const std::string& no_proxy) {
  const std::string entries = http::to_lower(no_proxy) + ",localhost,127.0.0.1,::1";
  const std::string with_port = fmt::format("{}:{}", url.host, url.port);
  return std::ranges::any_of(http::split_list(entries), [&](std::string_view entry) {
    if (entry == "*") return true;
    if (entry.contains('/')) return is_in_network(url.host, entry);
    const std::string suffix = fmt::format(".{}", entry.substr(std::min(entry.size(), entry.find_first_not_of("*."))));
    return ("." + url.host).ends_with(suffix) || ("." + with_port).ends_with(suffix);
  });
}

// libcurl would quote a URL that it cannot parse, so user and password are encoded anew.
Result<std::string> checked_proxy(const std::string& text, std::string_view source) {
  const std::size_t end = text.find("://");
  const std::string scheme = end == std::string::npos ? "http" : http::to_lower(text.substr(0, end));
  const std::string rest = end == std::string::npos ? text : text.substr(end + 3);
  const auto url = http::Url::parse("http://" + rest);
  if (!url || url->host.empty() || url->target.contains('@') || rest.contains('#') ||
      (scheme != "http" && scheme != "https" && scheme != "socks5" && scheme != "socks5h"))
    return failure(fmt::format("{} must be http[s]://[USER:PASSWORD@]HOST:PORT, or the same with socks5[h]", source));
  const std::string_view login = url->user_info;
  const std::size_t colon = std::min(login.find(':'), login.size());
  const std::string user = login.empty() ? ""
                                         : fmt::format("{}:{}@", http::escape(login.substr(0, colon)),
                                                       http::escape(login.substr(std::min(colon + 1, login.size()))));
  return fmt::format("{}://{}{}", scheme, user, rest.substr(rest.rfind('@') + 1));
}

Result<http::ClientTls> with_ca_bundle(const ConnectionOptions& options) {
  http::ClientTls tls = options.tls;
  const std::string path = options.ca_bundle.empty() ? system_variable("REQUESTS_CA_BUNDLE") : options.ca_bundle;
  if (path.empty() || !tls.trusted_pem.empty() || path == system_ca_file()) return tls;
  HW_ASSIGN(tls.trusted_pem, io::read_credential_file(path));
  if (!tls.trusted_pem.contains("-----BEGIN ")) return failure(path + " is not in PEM format");
  tls.trusted_pem += "\n" + io::read_credential_file(system_ca_file()).value_or("");
  return tls;
}

}  // namespace

std::string system_variable(const char* name) { return io::environment_variable(name).value_or(""); }

Result<std::string> proxy_for(const http::Url& url, const ConnectionOptions& options, const Variables& variable) {
  if (!options.proxy.empty()) return checked_proxy(options.proxy, "the proxy");
  const auto either = [&](const char* name) {
    const std::string value = variable(http::to_lower(name).c_str());
    return value.empty() ? variable(name) : value;
  };
  const char* name = url.scheme == "https" ? "HTTPS_PROXY" : "HTTP_PROXY";
  const std::string proxy = options.uses_proxy_variables ? either(name) : "";
  if (proxy.empty() || is_exempt(url, either("NO_PROXY"))) return "";
  return checked_proxy(proxy, name);
}

Connection::Connection(ConnectionOptions options, std::size_t response_bytes)
    : options_(std::move(options)), response_bytes_(response_bytes) {}

Result<http::Response, http::ClientError> Connection::send(http::ClientRequest request,
                                                           const http::ProgressOptions& progress) {
  const auto url = http::Url::parse(request.url);
  const auto proxy = url ? proxy_for(*url, options_, system_variable) : std::unexpected(url.error());
  if (!proxy) return std::unexpected(http::ClientError{http::ClientError::Kind::invalid, proxy.error().text});
  MutexLock lock(mutex_);
  auto found = clients_.find(*proxy);
  if (found == clients_.end()) {
    // An unusable bundle matters only if the system's authorities do not suffice.
    http::ClientOptions options{
        .tls = with_ca_bundle(options_).value_or(options_.tls), .proxy = *proxy, .response_bytes = response_bytes_};
    found = clients_.try_emplace(*proxy, std::move(options)).first;
  }
  const http::Transport& client = found->second;
  lock.unlock();
  if (!request.is_cancelled) request.is_cancelled = options_.is_cancelled;
  auto response = client.send(request, progress);
  if (!response && response.error().cause == http::ClientError::Cause::certificate)
    if (const auto tls = with_ca_bundle(options_); !tls)
      response.error().text += fmt::format(" (cannot load the CA bundle: {})", tls.error().text);
  if (!response && !proxy->empty()) response.error().text += " (through the proxy)";
  return response;
}

}  // namespace highwater::object_store
