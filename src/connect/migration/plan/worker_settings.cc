#include "connect/migration/plan/worker_settings.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/http/message.h"
#include "connect/api/config.h"
#include "connect/api/secrets.h"

namespace highwater::connect::migration {
namespace {

constexpr const char* exactly_once_key = "exactly.once.source.support";

void add_item(std::string& list, std::string_view item) {
  if (std::ranges::count(http::split_list(list), item) == 0) list.append(list.empty() ? "" : ",").append(item);
}

std::string_view directory_of(std::string_view path) {
  return path.substr(0, std::max<std::size_t>(path.rfind('/'), 1));
}

// `reference` is PROVIDER:KEY or PROVIDER:PATH:KEY.
void add_provider(std::string_view reference, const Cluster& old_cluster, Properties& needed) {
  const std::vector<std::string_view> parts = http::split_list(reference, ':');
  if (parts.size() < 2) return;
  const std::string prefix = fmt::format("config.providers.{}.", parts[0]);
  std::string type(old_cluster.settings ? trimmed_value(*old_cluster.settings, prefix + "class") : "");
  constexpr std::string_view package = "org.apache.kafka.common.config.provider.";
  if (type.empty() && (parts[0] == "file" || parts[0] == "env"))
    type = fmt::format("{}{}ConfigProvider", package, parts[0] == "file" ? "File" : "EnvVar");
  if (!type.starts_with(package)) return;
  add_item(needed["config.providers"], parts[0]);
  needed[prefix + "class"] = type;
  if (parts.size() > 2) return add_item(needed[prefix + "param.allowed.paths"], parts[1]);
  std::string& pattern = needed[prefix + "param.allowlist.pattern"];
  if (std::ranges::count(http::split_list(pattern, '|'), parts[1]) == 0)
    pattern.append(pattern.empty() ? "" : "|").append(parts[1]);
}

}  // namespace

bool is_portable_client_key(std::string_view key) {
  constexpr std::string_view own_parts[] = {"sasl.",        "ssl.",    "security.",
                                            "interceptor.", "metric.", "config.providers"};
  return (key.starts_with("producer.") || key.starts_with("consumer.")) && !is_secret_key(key) &&
         std::ranges::none_of(own_parts, [&](std::string_view part) { return key.contains(part); });
}

void add_settings_of_file(const Cluster& old_cluster, const Cluster& new_cluster, Properties& needed) {
  if (!old_cluster.settings || !new_cluster.settings) return;
  for (const auto& [key, given] : *old_cluster.settings) {
    const std::string_view value = trim(given);
    if (key.ends_with(".bootstrap.servers") && value == trimmed_value(*old_cluster.settings, "bootstrap.servers"))
      continue;
    const bool matters =
        is_portable_client_key(key) || (key == exactly_once_key && http::equals_ignoring_case(value, "enabled"));
    if (matters && !http::equals_ignoring_case(value, trimmed_value(*new_cluster.settings, key))) needed[key] = value;
  }
}

std::vector<std::string> essential_settings(const Instance& connector, const Properties& needed) {
  using Keys = std::vector<std::string>;
  Keys keys = connector.is_sink()
                  ? Keys{"consumer.bootstrap.servers", "consumer.auto.offset.reset", "consumer.isolation.level"}
                  : Keys{"producer.bootstrap.servers", "producer.partitioner.class", "producer.max.request.size",
                         exactly_once_key};
  std::erase_if(keys, [&](const std::string& key) { return !needed.contains(key); });
  return keys;
}

void add_settings_to_allow(std::string_view key, std::string_view value, const Cluster& old_cluster,
                           Properties& needed) {
  if (key == "exactly.once.support") needed[exactly_once_key] = "enabled";
  if (value.starts_with('/') && !value.contains("${") && !is_secret_key(key))
    add_item(needed["highwater.file.allowed.paths"], directory_of(value));
  for (std::size_t at = 0; (at = value.find("${")) != std::string_view::npos;) {
    value.remove_prefix(at + 2);
    add_provider(value.substr(0, value.find('}')), old_cluster, needed);
  }
}

}  // namespace highwater::connect::migration
