#include "console/cluster_context.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/http/server/usage.h"
#include "console/oidc_settings.h"
#include "console/read_only.h"
#include "service/host/client_settings.h"
#include "service/host/cluster_probe.h"

namespace highwater::console {
namespace {

constexpr std::size_t clusters_max = 32;
constexpr std::size_t cluster_name_bytes_max = 64;
constexpr std::size_t base_path_bytes_max = 200;
constexpr std::array<std::string_view, 1> no_prefix{""};

// A name is a segment of a URL, of a cookie's path and of a key.
void check_cluster_name(services::Settings& settings, std::string_view key, std::string_view name) {
  constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
  if (name.empty() || name.size() > cluster_name_bytes_max || name.find_first_not_of(allowed) != std::string_view::npos)
    settings.reject(key, fmt::format("a cluster name must have 1 to {} letters, digits, hyphens and underscores",
                                     cluster_name_bytes_max));
}

// The path goes unescaped into routes, cookies and the page.
std::string read_base_path(services::Settings& settings) {
  constexpr std::string_view key = "highwater.console.base.path";
  constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.~/";
  std::string path = settings.text(key);
  if (!path.ends_with('/')) path += '/';
  const bool is_valid = path.starts_with('/') && path.size() <= base_path_bytes_max + 1 &&
                        path.find_first_not_of(allowed) == std::string::npos && !path.contains("//") &&
                        !path.contains("/./") && !path.contains("/../");
  path.pop_back();
  if (!is_valid) {
    settings.reject(key, fmt::format("expected a path such as /kafka, of at most {} letters, digits and -_.~/",
                                     base_path_bytes_max));
  } else if (path == "/healthz" || path == "/readyz" || path == "/metrics") {
    settings.reject(key, "the console needs this path for its probes or metrics");
  } else {
    return path;
  }
  return {};
}

Properties cluster_properties(services::Settings& console, const std::string& prefix) {
  Properties properties = console.with_prefix(prefix);
  const auto inherit = [&](std::string_view key) {
    if (const auto value = console.find(key)) properties.emplace(key, *value);
  };
  inherit(read_only_key);
  if (has_oidc_login(properties)) inherit("highwater.console.external.url");
  return properties;
}

}  // namespace

Mount read_first_mount(services::Settings& settings) {
  constexpr std::string_view key = "highwater.console.name";
  const std::string base = read_base_path(settings);
  Mount mount{settings.text(key, "default"), base, base, read_read_only(settings)};
  check_cluster_name(settings, key, mount.name);
  return mount;
}

std::vector<std::string> read_further_clusters(services::Settings& settings, const Mount& first) {
  constexpr std::string_view key = "highwater.console.clusters";
  std::vector<std::string> names = settings.list(key);
  if (names.size() >= clusters_max)
    settings.reject(key, fmt::format("a console may have at most {} clusters", clusters_max));
  for (const std::string& name : names) {
    check_cluster_name(settings, key, name);
    if (name == first.name || std::ranges::count(names, name) > 1)
      settings.reject(key, fmt::format("two clusters have the name '{}'", printable(name)));
  }
  // With a typing error in the name, a cluster would lack a setting that may protect it.
  constexpr std::string_view prefix = "highwater.console.cluster.";
  for (const auto& [other, value] : settings.all())
    if (other.starts_with(prefix) && std::ranges::none_of(names, [&](const auto& name) {
          return other.starts_with(fmt::format("{}{}.", prefix, name));
        }))
      settings.reject(other, fmt::format("this cluster is not in {}", key));
  if (settings.has_bad_values()) names.clear();
  return names;
}

ClusterContext::ClusterContext(services::Context& console, const std::string& base, const std::string& name)
    : console_(console),
      prefix_(fmt::format("highwater.console.cluster.{}.", name)),
      settings_(cluster_properties(console.settings(), prefix_)),
      mount_{name, base, base + "/clusters/" + name, read_read_only(settings_)},
      log_(console.log_sink(), "highwater.console." + name),
      audit_name_("console/" + name),
      audit_(console.log_sink(), audit_name_),
      client_config_(checked_config(services::read_kafka_config(settings_, {}, no_prefix))),
      login_(read_login(), console.runtime(), audit_, http::json_error, log_) {
  login_.set_server(console.server());
  if (!login_.is_required()) check_missing_login();
}

kafka::Config ClusterContext::checked_config(kafka::Config config) {
  if (!config.contains("bootstrap.servers")) {
    settings_.reject("bootstrap.servers", "it is missing");
  } else if (const auto probe = services::ClusterProbe::open(config, console_.runtime()); !probe) {
    settings_.reject("*", probe.error().text);
  }
  return config;
}

services::LoginSettings ClusterContext::read_login() {
  services::LoginSettings login = services::LoginSettings::read(settings_, client_config_);
  if (has_oidc_login(settings_.all())) login.is_required = true;
  return login;
}

void ClusterContext::check_missing_login() {
  constexpr std::string_view method_key = "authentication.method", hosts_key = "highwater.http.allowed.hosts";
  const bool has_certificate =
      client_config_.contains("ssl.keystore.location") || client_config_.contains("ssl.keystore.key");
  if ((console_.requires_login() || has_certificate) && http::to_lower(settings_.text(method_key)) != "none")
    settings_.reject(method_key,
                     "this cluster has no login of its own, so everyone who reaches the console could use it; "
                     "configure a login for the cluster, or set this key to NONE to allow that");
  // With a login on the first cluster, the server accepts any Host by default.
  else if (console_.requires_login() && console_.settings().list(hosts_key).empty())
    console_.settings().reject(
        hosts_key, fmt::format("list the console's host names, to protect the cluster {}, which has no login, "
                               "against DNS rebinding",
                               mount_.name));
}

void ClusterContext::report_settings() {
  for (const std::string& error : settings_.errors()) {
    const std::size_t colon = error.find(": ");
    console_.settings().reject(prefix_ + error.substr(0, colon), error.substr(colon + 2));
  }
  if (console_.settings().has_bad_values()) return;
  for (const std::string& warning : settings_.warnings()) log_.warn("Cluster {}: {}", mount_.name, printable(warning));
}

kafka::Config ClusterContext::read_client_config(std::initializer_list<std::string_view> prefixes) {
  return checked_config(services::read_kafka_config(settings_, client_config_, prefixes));
}

http::ClientOptions ClusterContext::read_http_client_options(std::string_view prefix) {
  return services::read_http_client_settings(settings_, std::string(prefix), client_config_);
}

Result<services::UserPtr, http::Response> ClusterContext::login(const http::Request& request,
                                                                std::string_view authorization) {
  HW_ASSIGN(services::UserPtr user, login_.check(authorization, &request));
  if (user->is_anonymous() || request.usage->user() == user->principal()) return user;
  request.usage->set_user(user->principal());
  if (const auto fits = request.usage->check(); !fits)
    return std::unexpected(http::json_error(fits.error().status, fits.error().message));
  return user;
}

}  // namespace highwater::console
