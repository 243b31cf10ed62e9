#include "broker/node/config/load.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>

#include "broker/node/config/absolute_path.h"
#include "broker/node/config/config_file.h"
#include "broker/node/config/host_names.h"
#include "broker/node/config/slips.h"
#include "broker/node/config/takeover_warnings.h"
#include "common/auth/providers/config_providers.h"
#include "common/auth/providers/references.h"
#include "common/foundation/base/utf8.h"
#include "common/machines/configs/authorizer_settings.h"
#include "common/machines/configs/config_table.h"
#include "common/machines/configs/coordinator_rules.h"
#include "common/machines/configs/plugin_settings.h"
#include "common/machines/configs/values.h"
#include "common/machines/configs/waiting.h"
#include "common/machines/sasl/ldap_settings.h"

namespace highwater::node {
namespace {

// Keys of plug-ins that Apache Kafka passes on under a prefix.
constexpr std::array<std::string_view, 2> plugin_prefixes = {"metrics.context.", "listener.name."};

void warn_about_authorizer_key(const std::string& name, const configs::ConfigMap& values,
                               std::vector<std::string>& warnings) {
  const std::string& value = values.at(name);
  if (!configs::has_authorizer(values)) {
    warnings.push_back(fmt::format("Configuration '{}' has no effect without authorizer.class.name.", name));
  } else if (name == configs::allow_everyone_key && !configs::parse_boolean(value)) {
    warnings.push_back(fmt::format("Configuration '{}' is set to '{}', which is treated as false.", name, value));
  } else if (name == configs::super_users_key && (value.contains(",User:") || value.contains(", User:"))) {
    warnings.push_back("Configuration 'super.users' separates principals with ';': a comma is part of a name.");
  }
}

std::string unknown_sentence(const std::string& name) {
  if (name.starts_with("zookeeper."))
    return fmt::format("Configuration '{}' has no effect: ZooKeeper was removed in Kafka 4.0.", name);
  const std::string_view nearest = configs::nearest_config(configs::Scope::broker, name);
  if (nearest.empty()) return fmt::format("Configuration '{}' is not known and has no effect.", name);
  return fmt::format("Configuration '{}' is not known and has no effect; did you mean '{}'?", name, nearest);
}

Result<void> apply_overrides(configs::ConfigMap& values, const std::vector<std::string>& overrides) {
  for (const std::string& entry : overrides) {
    const std::size_t equals = entry.find('=');
    if (equals == std::string::npos || equals == 0)
      return failure(fmt::format("--override {} is not of the form key=value", entry));
    values[std::string(configs::trim(std::string_view(entry).substr(0, equals)))] = entry.substr(equals + 1);
  }
  return {};
}

// Files are made UTF-8 or refused; arguments and the environment come as they are.
Result<void> check_text(const configs::ConfigMap& values) {
  for (const auto& [name, value] : values)
    if (!is_utf8(name) || !is_utf8(value))
      return failure(fmt::format("configuration {} is not UTF-8: use UTF-8 for --override and environment variables",
                                 is_utf8(name) ? name : "of an --override"));
  return {};
}

// One directory may be written twice in the same way, not in two ways (LogManager.createAndValidateLogDirs).
Result<void> make_directories_absolute(configs::BrokerSettings& settings) {
  const std::string here = working_directory();
  std::vector<std::string> written, paths;
  for (const std::string& directory : settings.log_dirs) {
    if (std::ranges::find(written, directory) != written.end()) continue;
    written.push_back(directory);
    paths.push_back(absolute_path(directory, here));
    if (std::ranges::find(paths, paths.back()) != paths.end() - 1)
      return failure(fmt::format("Duplicate log directory found: log.dirs names {} twice; remove one", paths.back()));
  }
  settings.log_dirs = std::move(paths);
  settings.metadata_log_dir = absolute_path(settings.metadata_log_dir, here);
  return {};
}

// As ConnectionQuotas looks them up, once at the start.
Result<void> find_limited_hosts(configs::BrokerSettings& settings) {
  constexpr std::string_view key = "max.connections.per.ip.overrides";
  const auto found = settings.text.find(key);
  if (found == settings.text.end()) return {};
  for (const std::string& entry : configs::parse_list(found->second)) {
    const std::string host(configs::trim(std::string_view(entry).substr(0, entry.rfind(':'))));
    if (host.empty()) continue;
    auto address = address_of_host(host);
    if (!address)
      return failure(
          fmt::format("Invalid value {} for configuration {}: {}: {}", found->second, key, host, address.error().text));
    settings.network.limited_hosts.insert_or_assign(host, std::move(*address));
  }
  return {};
}

Result<configs::BrokerSettings, configs::KeyFailure> settings_of(const ConfigSources& sources,
                                                                 configs::ConfigMap given) {
  configs::ConfigMap text = sources.preset;
  for (auto& [name, value] : given) {
    if (auto checked = check_entry(name, value); !checked) return configs::key_failure(name, checked.error());
    text.insert_or_assign(name, std::move(value));
  }
  if (auto checked = check_spelling(text); !checked) return std::unexpected(checked.error());
  return configs::resolve_broker_settings(std::move(text));
}

// How the value that is complained of was read, where that may be the cause.
// Own text: a note is added to any message that names its key.
std::string cause_of(const ConfigFile& file, std::string_view complaint) {
  for (const auto* notes : {&file.doubts, &file.otherwise})
    for (const ReadingNote& note : *notes)
      if (!note.key.empty() && complaint.contains(note.key)) return fmt::format(". {}", note.sentence);
  return {};
}

}  // namespace

Result<configs::ConfigMap> read_config_file(const std::string& path) {
  auto file = read_properties_file(path);
  if (!file) return std::unexpected(file.error());
  return auth::resolve_node_file(std::move(file->values));
}

bool is_plugin_key(std::string_view name) {
  return std::ranges::any_of(plugin_prefixes, [name](std::string_view prefix) { return name.starts_with(prefix); });
}

std::vector<std::string> config_warnings(const configs::ConfigMap& values) {
  const auto providers = auth::ConfigProviders::read(values, auth::ReferenceSource::server_file);
  std::vector<std::string> warnings = doubtful_values(values);
  std::ranges::move(configs::repeated_assignor_warnings({configs::Scope::broker, values}),
                    std::back_inserter(warnings));
  if (values.contains("broker.id"))
    warnings.emplace_back(
        "Configuration 'broker.id' is deprecated, and Apache Kafka 5.0 will remove it; use 'node.id'.");
  if (const auto manager = values.find("group.share.dlq.manager.class.name");
      manager != values.end() && !manager->second.empty() &&
      !manager->second.starts_with("org.apache.kafka.server.share.dlq."))
    warnings.push_back(fmt::format(
        "Configuration '{}' has no effect: Java classes are not loaded, and the broker writes dead letters itself.",
        manager->first));
  for (const auto& [name, value] : values) {
    if (auth::is_provider_key(name)) {
      if (!providers || !providers->uses(name))
        warnings.push_back(fmt::format(
            "Configuration '{}' has no effect: it is not the class or a parameter of a provider in config.providers.",
            name));
      continue;
    }
    if (configs::is_authorizer_key(name)) {
      warn_about_authorizer_key(name, values, warnings);
      continue;
    }
    if (!sasl::ldap_key_of(name).empty()) {
      if (const auto why = sasl::why_ldap_key_is_unused(name, values))
        warnings.push_back(
            fmt::format("Configuration '{}' has no effect: {}{}", name, *why, why->ends_with('?') ? "" : "."));
      continue;
    }
    const configs::ConfigKey* key = configs::find_config(configs::Scope::broker, name);
    if (key == nullptr && configs::is_tiering_plugin_key(name, values)) {
      if (const auto why = configs::why_plugin_key_is_unused(name, values))
        warnings.push_back(fmt::format("Configuration '{}' has no effect: {}.", name, *why));
      continue;
    }
    if (key == nullptr) {
      warnings.push_back(is_plugin_key(name)
                             ? fmt::format("Configuration '{}' is for a plug-in and has no effect yet.", name)
                             : unknown_sentence(name));
      continue;
    }
    if (const auto why = configs::why_tiering_key_is_unused(name, values))
      warnings.push_back(fmt::format("Configuration '{}' has no effect: {}.", name, *why));
    if (auto warning = reporter_warning(name, value)) warnings.push_back(std::move(*warning));
    if (key->support != configs::Support::not_yet || configs::is_default(*key, value)) continue;
    warnings.push_back(fmt::format("Configuration '{}' is set to '{}', but this version does not implement it yet.",
                                   name, key->sensitive() ? "[hidden]" : value));
  }
  return warnings;
}

namespace {

Result<LoadedConfig, configs::KeyFailure> load(const ConfigSources& sources) {
  ConfigFile file;
  if (!sources.file.empty()) {
    auto read = read_properties_file(sources.file);
    if (!read) return std::unexpected(read.error());
    file = std::move(*read);
  }
  if (auto applied = apply_overrides(file.values, sources.overrides); !applied) return std::unexpected(applied.error());
  auto resolved = auth::resolve_node_file(std::move(file.values));
  if (!resolved) return std::unexpected(resolved.error());
  if (auto checked = check_text(*resolved); !checked) return std::unexpected(checked.error());

  LoadedConfig loaded;
  for (const auto* notes : {&file.otherwise, &file.doubts})
    for (const ReadingNote& note : *notes) loaded.reading.push_back(note.sentence);
  loaded.warnings = loaded.reading;
  std::ranges::move(config_warnings(*resolved), std::back_inserter(loaded.warnings));
  auto settings = settings_of(sources, std::move(*resolved));
  if (!settings && sources.file.empty()) return std::unexpected(settings.error());
  if (!settings) {
    const std::string note = cause_of(file, settings.error().text);
    // With a note it is a failure of the file, which says more than the key's own.
    return configs::key_failure(note.empty() ? settings.error().key : "",
                                {fmt::format("{}: {}{}", sources.file, settings.error().text, note)});
  }
  loaded.settings = std::move(*settings);
  std::string own_name;
  for (configs::Endpoint& endpoint : loaded.settings.advertised_listeners) {
    if (!endpoint.host.empty()) continue;
    if (own_name.empty()) own_name = canonical_host_name();
    endpoint.host = own_name;
  }
  return loaded;
}

}  // namespace

Result<LoadedConfig, configs::KeyFailure> load_config(const ConfigSources& sources) {
  auto loaded = load(sources);
  if (!loaded) return configs::key_failure(loaded.error().key, {printable(loaded.error().text)});
  for (auto* sentences : {&loaded->warnings, &loaded->reading})
    for (std::string& sentence : *sentences) sentence = printable(sentence);
  return loaded;
}

Result<void> fit_to_machine(configs::BrokerSettings& settings) {
  if (auto made = make_directories_absolute(settings); !made) return made;
  return find_limited_hosts(settings);
}

namespace {

std::string dev_listener(const std::string& host, int port) {
  const bool needs_brackets = host.contains(':') && !host.starts_with('[');
  return needs_brackets ? fmt::format("PLAINTEXT://[{}]:{}", host, port) : fmt::format("PLAINTEXT://{}:{}", host, port);
}

std::string dev_advertised(const std::string& listen, int port) {
  const bool everywhere = listen == "0.0.0.0" || listen == "::" || listen == "[::]";
  return dev_listener(everywhere ? "localhost" : listen, port);
}

}  // namespace

configs::ConfigMap dev_preset(const std::string& data, std::uint16_t port, const std::string& listen) {
  const int controller_port = port == 0 ? 0 : port == 65535 ? 65534 : port + 1;
  return {{"process.roles", "broker,controller"},
          {"node.id", "1"},
          {"listeners", fmt::format("{},CONTROLLER://localhost:{}", dev_listener(listen, port), controller_port)},
          {"advertised.listeners", dev_advertised(listen, port)},
          {"controller.listener.names", "CONTROLLER"},
          {"controller.quorum.bootstrap.servers", fmt::format("localhost:{}", controller_port)},
          {"log.dirs", data},
          {"offsets.topic.replication.factor", "1"},
          {"transaction.state.log.replication.factor", "1"},
          {"transaction.state.log.min.isr", "1"},
          {"share.coordinator.state.topic.replication.factor", "1"},
          {"share.coordinator.state.topic.min.isr", "1"},
          {"group.initial.rebalance.delay.ms", "0"}};
}

configs::ConfigMap dev_member(const std::string& data, std::uint16_t port, const std::string& listen,
                              DevMember member) {
  configs::ConfigMap values = dev_preset(data, port, listen);
  const std::string copies = std::to_string(std::min(member.nodes, 3));
  for (const char* key :
       {"default.replication.factor", "offsets.topic.replication.factor", "transaction.state.log.replication.factor",
        "share.coordinator.state.topic.replication.factor"})
    values[key] = copies;
  if (member.nodes >= 3) values["min.insync.replicas"] = "2";
  std::string controllers;
  for (DevMember each{1, member.nodes}; each.is_controller(); ++each.number)
    controllers += fmt::format("{}localhost:{}", controllers.empty() ? "" : ",", port + each.controller_port());
  values["controller.quorum.bootstrap.servers"] = controllers;
  if (member.number == 1) return values;
  const int own_port = port + member.client_port();
  values["process.roles"] = member.is_controller() ? "broker,controller" : "broker";
  values["node.id"] = std::to_string(member.number);
  values["listeners"] = dev_listener(listen, own_port);
  if (member.is_controller())
    values["listeners"] += fmt::format(",CONTROLLER://localhost:{}", port + member.controller_port());
  values["advertised.listeners"] = dev_advertised(listen, own_port);
  values["log.dirs"] = fmt::format("{}-{}", data, member.number);
  return values;
}

}  // namespace highwater::node
