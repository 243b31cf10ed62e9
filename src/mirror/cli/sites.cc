#include "mirror/cli/sites.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "client/internal/settings.h"
#include "common/foundation/base/try.h"
#include "connect/api/secrets.h"
#include "mirror/cli/source_file.h"
#include "mirror/clusters/clusters.h"
#include "toolkit/framework/properties_file.h"
#include "toolkit/framework/words.h"

namespace highwater::mirror_cli {
namespace {

constexpr kafka::Milliseconds site_timeout{30'000}, site_unreachable_timeout{3000};

bool is_login_key(const std::string& key) {
  return key == "bootstrap.servers" || key == "security.protocol" || key.starts_with("ssl.") ||
         key.starts_with("sasl.");
}

std::unexpected<Failure> refused_on(std::string_view site, const tools::Refusal& refusal) {
  return failure(fmt::format("On the {}: {}", site, refusal.config_error.value_or(refusal.text)));
}

Result<Properties> login_of_mirror(const Json& config) {
  Properties all = properties_of(config);
  Properties login = connect::take_prefix(all, "source.cluster.");
  std::erase_if(login, [](const auto& entry) { return !is_login_key(entry.first); });
  const std::string mechanism(connect::trimmed_value(login, "sasl.mechanism"));
  const bool has_sasl = lower_case(std::string(connect::trimmed_value(login, "security.protocol"))).contains("sasl");
  const bool has_password =
      login.contains("sasl.jaas.config") && (mechanism == "PLAIN" || mechanism.starts_with("SCRAM-"));
  if (is_self_contained(login) && (!has_sasl || has_password)) return login;
  return failure(
      "The mirror's credentials for the source are hidden from you, or depend on the worker's machine. Use --source "
      "CLIENT.properties.");
}

}  // namespace

bool is_self_contained(const Properties& login) {
  return std::ranges::none_of(login, [](const auto& entry) {
    const auto& [key, value] = entry;
    return key.ends_with(".location") || (key.ends_with(".url") && !connect::trim(value).starts_with("http")) ||
           value.contains("${") || value.contains(connect::hidden);
  });
}

Result<tools::Connection> source_connection(const tools::Arguments& arguments, const Json& config) {
  tools::Connection connection{
      .servers = {}, .properties = {}, .audience = tools::Connection::Audience::people, .config_option = "--source"};
  if (const auto path = arguments.text("--source")) {
    HW_ASSIGN(SourceFile file, read_source_file(*path, arguments.text("--source-server")));
    connection.properties = std::move(file.cluster);
  } else {
    HW_ASSIGN(connection.properties, login_of_mirror(config));
  }
  connection.servers = arguments.text("--source-server").value_or(connection.properties["bootstrap.servers"]);
  return connection;
}

Result<tools::Connection> target_connection(const tools::Arguments& arguments, const Json& report) {
  HW_ASSIGN(tools::ClusterChoice choice, services::chosen_cluster(arguments));
  const std::string servers = choice.servers.empty() ? report["target_servers"].text() : choice.servers;
  return tools::Connection{.servers = servers.empty() ? tools::local_servers : servers,
                           .properties = std::move(choice.client.written),
                           .audience = tools::Connection::Audience::people};
}

Result<Site> Site::open(std::string_view name, const tools::Connection& connection) {
  const auto resolved = tools::resolve_settings(connection.properties);
  if (!resolved) return refused_on(name, resolved.error());
  kafka::Config settings(resolved->begin(), resolved->end());
  std::erase_if(settings, [](const auto& entry) {
    return !is_login_key(entry.first) || client::unknown_setting(entry.first).has_value();
  });
  settings["bootstrap.servers"] = connection.servers;
  const auto admin = kafka::Admin::open(settings);
  if (!admin) return failure(fmt::format("On the {}: {}", name, admin.error().text));
  return Site{name, std::move(settings),
              admin->with({.timeout = site_timeout, .unreachable_timeout = site_unreachable_timeout})};
}

std::unexpected<Failure> Site::failed(const kafka::Error& error) const {
  return std::unexpected(Failure{.text = fmt::format("On the {}: {}", name, error.text),
                                 .code = connect::mirroring::is_denied(error) ? no_access_code : 0});
}

Result<kafka::Offsets> Site::offsets(const kafka::Partitions& partitions, std::int64_t end) {
  kafka::Offsets found;
  if (partitions.empty()) return found;
  for (const auto& [partition, offset] : admin.list_offsets(partitions, end)) {
    HW_ASSIGN(found[partition], checked(offset));
  }
  return found;
}

Result<connect::Config> mirror_settings(const Endpoint& worker, const Mirror& mirror) {
  HW_ASSIGN(const Json definitions, worker.call("GET", fmt::format("/connector-plugins/{}/config", mirror_class)));
  Properties values = properties_of(mirror.config());
  for (const auto& [older, key] :
       {std::pair("topics.blacklist", "topics.exclude"), std::pair("groups.blacklist", "groups.exclude"),
        std::pair("config.properties.blacklist", "config.properties.exclude")})
    if (values.contains(older)) values.emplace(key, values.at(older));
  std::vector<connect::ConfigKey> keys;
  for (const Json& key : definitions.items()) {
    keys.push_back(
        {key["name"].text(), key["type"].text() == "BOOLEAN" ? connect::KeyType::boolean : connect::KeyType::string});
    if (!key["default_value"].is_null()) values.emplace(key["name"].text(), key["default_value"].text());
  }
  return connect::Config(keys, values);
}

}  // namespace highwater::mirror_cli
