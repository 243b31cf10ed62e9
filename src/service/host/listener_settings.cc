#include "service/host/listener_settings.h"

#include <algorithm>

#include "common/foundation/base/text.h"
#include "common/io/linux/resource_limits.h"
#include "common/io/tls/stores.h"
#include "service/host/client_settings.h"

namespace highwater::services {
namespace {

std::string read_client_authentication(Settings& settings, const std::string& prefix) {
  const std::string newer = prefix + "ssl.client.authentication";
  const std::string mode = settings.choice(settings.find(newer) ? newer : prefix + "ssl.client.auth",
                                           {"none", "requested", "required", "true", "false"});
  if (mode == "true") return "required";
  return mode == "false" ? "none" : mode;
}

http::Limits read_limits(Settings& settings, http::Limits limits) {
  const auto count = [&](std::string_view key, std::size_t& value, std::int64_t min, std::int64_t max) {
    value = static_cast<std::size_t>(settings.integer(key, static_cast<std::int64_t>(value), min, max));
  };
  const auto duration = [&](std::string_view key, Duration& value) {
    value = Duration::from_ms(settings.integer(key, value.ms(), 10));
  };
  count("highwater.http.max.header.bytes", limits.header_bytes, 1024, 1 << 20);
  count("highwater.http.max.body.bytes", limits.body_bytes, 1, INT32_MAX);
  const auto budget = static_cast<std::size_t>(
      io::read_cgroup_limits().memory_budget(static_cast<std::int64_t>(limits.memory_bytes), 4));
  limits.memory_bytes = std::clamp(limits.body_bytes, budget, limits.memory_bytes);
  count("highwater.http.max.memory.bytes", limits.memory_bytes, 1 << 20, INT64_MAX);
  count("highwater.http.max.connections", limits.connections, 1, 1'000'000);
  count("highwater.http.max.streams", limits.stream_threads, 1, 100'000);
  count("highwater.http.max.user.percent", limits.user_percent, 1, 100);
  count("thread.pool.max", limits.pool_threads, 1, 10'000);
  count("request.queue.capacity", limits.pool_queue, 1, INT32_MAX);
  duration("highwater.http.read.timeout.ms", limits.read_timeout);
  duration("highwater.http.write.timeout.ms", limits.write_timeout);
  duration("idle.timeout.ms", limits.idle_timeout);
  if (limits.body_bytes > limits.memory_bytes)
    settings.reject("highwater.http.max.memory.bytes", "it must be at least highwater.http.max.body.bytes");
  return limits;
}

http::OriginPolicy read_origin_policy(Settings& settings) {
  http::OriginPolicy policy{settings.list("highwater.http.allowed.hosts"),
                            settings.list("access.control.allow.origin")};
  if (std::ranges::any_of(policy.hosts, [](const std::string& host) {
        return host != "*" && host.find_first_of(":/*") != std::string::npos;
      }))
    settings.reject("highwater.http.allowed.hosts", "expected * or host names without scheme, port and wildcards");
  for (std::string& origin : policy.origins) {
    if (const auto url = http::Url::parse(origin); url && url->target.size() <= 1) {
      origin = url->scheme + "://" + url->authority();
    } else if (origin != "*") {
      settings.reject("access.control.allow.origin", "expected * or origins such as https://example.com");
    }
  }
  for (const auto& [key, value] : {std::pair{"access.control.allow.methods", &policy.methods},
                                   {"access.control.allow.headers", &policy.headers}}) {
    if (const std::string text = settings.text(key); !text.empty()) *value = text;
    if (!http::is_valid_header_value(*value)) settings.reject(key, "it contains a control character");
  }
  return policy;
}

// KIP-577: `add Name: value, "set Name: a, b"`.
http::Headers read_response_headers(Settings& settings) {
  constexpr std::string_view key = "response.http.headers.config";
  std::string rules = settings.text(key);
  bool is_quoted = false;
  for (char& c : rules) {
    if (c == '"') is_quoted = !is_quoted;
    if (c == '"' || (c == ',' && !is_quoted)) c = '\n';
  }
  http::Headers headers;
  for (const std::string_view rule : http::split_list(rules, '\n')) {
    const std::size_t colon = rule.find(':');
    const auto words = http::split_list(rule.substr(0, colon), ' ');
    const bool is_rule =
        colon != std::string_view::npos && words.size() == 2 && (words[0] == "add" || words[0] == "set");
    if (is_rule) headers.push_back({std::string(words[1]), std::string(trimmed(rule.substr(colon + 1)))});
    if (!is_rule || !http::is_valid_header(headers.back()))
      settings.reject(key, "expected rules such as: add Name: value");
  }
  return headers;
}

}  // namespace

std::optional<ListenerTls> ListenerTls::read(Settings& settings, const Logger& log) {
  std::string prefix = "listeners.https.";
  if (std::ranges::none_of(settings.all(), [&](const auto& entry) { return entry.first.starts_with(prefix); }))
    prefix.clear();
  Properties values = read_store_settings(settings, prefix);
  for (const char* key : {"ssl.enabled.protocols", "ssl.protocol", "ssl.cipher.suites"})
    if (const auto value = settings.find(prefix + key)) values[prefix + key] = *value;
  values[prefix + "ssl.client.auth"] = read_client_authentication(settings, prefix);
  ListenerTls tls(io::tls::Settings(values, prefix));
  tls.reloads_ = settings.flag(prefix + "ssl.keystore.reload").value_or(true);
  tls.stamp_ = io::tls::store_file_stamp(tls.settings_);
  const auto context = io::tls::Context::load(io::tls::Role::server, tls.settings_);
  const auto as_client = http::load_client_tls(values, prefix);
  if (!context || !as_client) {
    settings.reject("listeners", context ? as_client.error().text : context.error().text);
    return std::nullopt;
  }
  for (const std::string& warning : (*context)->warnings()) log.warn("{}", warning);
  tls.source_ = std::make_shared<io::tls::ContextSource>(*context);
  tls.as_client_ = *as_client;
  return tls;
}

void ListenerTls::reload_if_changed(const Logger& log) {
  const std::string stamp = io::tls::store_file_stamp(settings_);
  if (!reloads_ || std::exchange(stamp_, stamp) == stamp) return;
  const auto context = io::tls::Context::load(io::tls::Role::server, settings_);
  if (!context) return log.error("Keeping the previous TLS certificate: {}", context.error().text);
  source_->replace(*context);
  log.info("Reloaded the TLS stores");
}

std::vector<http::Url> read_listeners(Settings& settings, std::uint16_t default_port) {
  std::vector<http::Url> urls;
  for (const std::string& listener : settings.list("listeners")) {
    const auto url = http::Url::parse(listener);
    if (url && url->target.size() <= 1 && url->user_info.empty()) {
      urls.push_back(*url);
    } else {
      settings.reject("listeners", url ? "a listener has only a scheme, a host and a port" : url.error().text);
    }
  }
  if (urls.empty())
    urls.push_back(
        {"http", "", "localhost", static_cast<std::uint16_t>(settings.integer("port", default_port, 0, UINT16_MAX))});
  return urls;
}

http::ServerOptions read_server_options(Settings& settings, const ServiceSpec& spec) {
  return {.limits = read_limits(settings, spec.limits),
          .origin_policy = read_origin_policy(settings),
          .error_format = spec.error_format,
          .response_headers = read_response_headers(settings)};
}

}  // namespace highwater::services
