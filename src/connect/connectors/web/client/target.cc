#include "connect/connectors/web/client/target.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/url.h"

namespace highwater::connect::web {

TaskResult<Target> Target::create(const Config& config, std::string_view tls_prefix, http::ClientOptions options,
                                  TaskContext& context) {
  HW_ASSIGN(options.tls, or_fatal(http::load_client_tls(config.values(), tls_prefix)));
  return Target(std::move(options), context);
}

TaskResult<http::Response> Target::send(http::ClientRequest request) const {
  request.is_cancelled = [this] { return context_->is_cancelled(); };
  auto response = client_.send(request);
  if (response) return std::move(*response);
  const http::ClientError& error = response.error();
  if (error.is_retriable() || error.kind == http::ClientError::Kind::cancelled) return retriable(error.text);
  return fatal(error.text);
}

std::unexpected<TaskError> failure_of(const TaskResult<http::Response>& outcome, std::string_view server) {
  if (outcome) return repeatable(describe(server, *outcome), retry_after(*outcome));
  return outcome.error().is_retriable() ? repeatable(outcome.error().text) : std::unexpected(outcome.error());
}

bool is_transient(int status) { return status == 408 || status == 429 || (status >= 500 && status != 501); }

Milliseconds retry_after(const http::Response& response) {
  constexpr std::int64_t max_seconds = 300;
  const std::int64_t seconds = whole_number<std::int64_t>(response.header("Retry-After").value_or("")).value_or(0);
  return Milliseconds(std::clamp<std::int64_t>(seconds, 0, max_seconds) * 1000);
}

std::string excerpt(std::string_view text) {
  constexpr std::size_t max_bytes = 500;
  text = trim(text);
  return printable(text.substr(0, max_bytes)) + (text.size() > max_bytes ? "..." : "");
}

std::string describe(std::string_view server, const http::Response& response) {
  std::string text = fmt::format("{} returned {} {}", server, response.status, http::reason_phrase(response.status));
  if (const auto location = http::Url::parse(response.header("Location").value_or("")); location && !response.ok())
    return fmt::format("{}, a redirect to {} that is not followed", text, location->origin());
  return response.body.empty() ? text : text + ": " + excerpt(response.body);
}

void validate_url(Config& config, std::string_view key, std::string_view url) {
  const auto parsed = http::Url::parse(url);
  if (!parsed) return config.reject(key, parsed.error().text);
  if (parsed->host.empty()) config.reject(key, "the URL has no host");
}

void validate_tls_versions(Config& config, const std::string& tls_prefix) {
  const std::string key = tls_prefix + "ssl.enabled.protocols";
  if (const auto versions = config.list(key); !versions.empty() && std::ranges::count(versions, "TLSv1.2") == 0)
    config.reject(key, "TLSv1.2 cannot be disabled in the connector; disable it on the server");
}

std::string proxy_url(const Config& config, const std::string& prefix, std::string_view user_key) {
  const std::string& host = config.text(prefix + "host");
  if (trim(host).empty()) return "";
  const std::string& user = config.text(user_key);
  const std::string login =
      user.empty() ? "" : fmt::format("{}:{}@", http::escape(user), http::escape(config.text(prefix + "password")));
  return fmt::format("http://{}{}:{}", login, host, config.integer(prefix + "port"));
}

void validate_proxy(Config& config, const std::string& prefix, std::string_view user_key) {
  const std::string url = proxy_url(config, prefix, user_key);
  if (url.empty()) {
    if (!config.text(user_key).empty()) config.reject(user_key, "needs " + prefix + "host");
  } else if (config.text(prefix + "host").find_first_of("/@?#") != std::string::npos || !http::Url::parse(url)) {
    config.reject(prefix + "host", "expected a host name or address without scheme and port");
  } else if (config.integer(prefix + "port") == 0) {
    config.reject(prefix + "port", "required with " + prefix + "host");
  }
}

std::string without_final_slashes(std::string_view url) {
  return std::string(url.substr(0, url.find_last_not_of('/') + 1));
}

}  // namespace highwater::connect::web
