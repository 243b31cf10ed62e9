#include "cli/schema_records/schema_properties.h"

#include <fmt/format.h>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/properties_file.h"
#include "toolkit/service_client/served_cluster.h"

namespace highwater::services {

tools::Outcome<std::optional<bool>> SchemaProperties::take_flag(std::string_view key) {
  const std::optional<bool> flag = reader_.flag(key);
  if (reader_.wrong()) return config_exception(fmt::format("{} must be true or false", key));
  return flag;
}

tools::Outcome<std::shared_ptr<serde::Registry>> SchemaProperties::take_registry() {
  const Properties unread = reader_.unread();
  serde::Config config(unread.begin(), unread.end());
  for (const auto& [key, value] : unread)
    if (serde::Registry::is_setting(key)) take(key);
  auto registry = serde::Registry::open(config);
  if (!registry) return config_exception(registry.error().text);
  return std::move(*registry);
}

tools::Outcome<void> find_console_registry(const std::string& servers, const Properties& client,
                                           Properties& properties) {
  const std::string key(tools::registry_service.key);
  if (properties.contains(key)) return {};
  HW_ASSIGN(const Properties settings, tools::resolve_settings(client));
  const tools::ClusterRequest request{.servers = servers, .file = tools::ClientFile{client, settings}};
  HW_ASSIGN(const tools::ClusterChoice choice, tools::choose_cluster(request));
  HW_ASSIGN(const auto urls, choice.urls(tools::registry_service, std::nullopt));
  if (!urls.empty()) {
    properties[key] = fmt::format("{}", fmt::join(urls, ","));
    for (const auto& entry : settings)
      if (choice.file.has_url(urls.front()) && serde::Registry::is_setting(entry.first)) properties.insert(entry);
    return {};
  }
  const Endpoint local = anonymous_local_endpoint(tools::registry_service);
  properties[key] = local.url;
  const std::string served = served_cluster_id(local, tools::registry_service).value_or("");
  if (served.empty() || chosen_cluster_id(choice).value_or(served) == served) return {};
  return config_exception(fmt::format(
      "The registry at {} serves another cluster than {}. Specify the right registry with --property {}=URL.",
      local.url, servers, key));
}

void SchemaProperties::warn_of_unread() const {
  for (const auto& [key, value] : reader_.unread())
    tools::complain("Warning: the property {} is unknown, or has no effect with these options.\n", printable(key));
}

std::unexpected<tools::Refusal> config_exception(std::string text) {
  return tools::thrown("org.apache.kafka.common.config.ConfigException", std::move(text));
}

std::unexpected<tools::Refusal> serialization_exception(std::string text) {
  return tools::thrown("org.apache.kafka.common.errors.SerializationException", std::move(text));
}

std::unexpected<tools::Refusal> serialization_exception(std::string_view context, const serde::Error& error) {
  const bool is_unreachable = error.kind == serde::Error::Kind::unreachable;
  return serialization_exception(
      fmt::format("{}: {}{}", context, error.text, is_unreachable ? ". Check schema.registry.url." : ""));
}

}  // namespace highwater::services
