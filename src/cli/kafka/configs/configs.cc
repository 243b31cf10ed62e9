#include "cli/kafka/configs/configs.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <span>

#include "cli/kafka/configs/credentials.h"
#include "cli/kafka/configs/entities.h"
#include "cli/kafka/configs/quotas.h"
#include "common/foundation/base/secret_text.h"
#include "common/machines/configs/java_order.h"
#include "common/protocol/api/request_log.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/properties_file.h"
#include "toolkit/framework/shown.h"
#include "toolkit/framework/words.h"
#include "toolkit/queries/catalog.h"
#include "toolkit/queries/groups.h"

namespace highwater::tools {
namespace {

constexpr std::string_view purpose_text =
    "This tool helps to manipulate and describe entity config for a topic, client, user, broker, ip, client-metrics or "
    "group";

std::unexpected<Refusal> refused(std::string text) {
  return thrown("java.lang.IllegalArgumentException", std::move(text));
}

// At separators that do not stand in brackets.
std::vector<std::string_view> split_outside_brackets(std::string_view text, char separator) {
  std::vector<std::string_view> pieces;
  std::size_t begin = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const std::size_t bracket = text.find_first_of("[]", at);
    if (text[at] != separator || (bracket != std::string_view::npos && text[bracket] == ']')) continue;
    pieces.push_back(text.substr(begin, at - begin));
    begin = at + 1;
  }
  pieces.push_back(text.substr(begin));
  return pieces;
}

// Its name ends in any client id, and the broker lists it only while it is set.
bool is_client_logger(const ConfigChange& change) { return change.key.starts_with(api::client_logger_prefix); }

Outcome<std::vector<ConfigChange>> read_changes(const Options& options) {
  std::vector<ConfigChange> changes;
  const auto file = options.text("add-config-file"), added = options.text("add-config");
  if (!file) return std::unexpected(file.error());
  if (!added) return std::unexpected(added.error());
  // Apache's tool sends deletions first.
  for (const std::string& keys : options.values("delete-config"))
    for (const std::string_view key : split(keys, ',')) changes.push_back({std::string(trimmed(key)), std::nullopt});
  if (*file) {
    const Outcome<Properties> properties = read_command_config(*file);
    if (!properties) return std::unexpected(properties.error());
    for (const auto& [key, value] : without_source(*properties)) changes.push_back({key, value});
  }
  if (*added)
    for (const std::string_view pair : split_outside_brackets(**added, ',')) {
      const std::vector<std::string_view> pieces = split_outside_brackets(pair, '=');
      if (pieces.size() != 2)
        return refused(
            "Invalid entity config: all configs to be added must be in the format \"key=val\" or  "
            "\"key=[val1,val2]\" to group values which contain commas.");
      std::string value(pieces[1]);
      std::erase_if(value, [](char c) { return c == '[' || c == ']'; });
      changes.push_back({std::string(trimmed(pieces[0])), std::string(trimmed(value))});
    }
  for (const ConfigChange& change : changes)
    if (change.value && !is_client_logger(change) && !std::ranges::all_of(change.key, [](char c) {
          return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '$' || c == '.' ||
                 c == '_' || c == '-';
        }))
      return refused(fmt::format("Invalid character found for config key: {}", change.key));
  return changes;
}

// Levels of loggers that the broker does not have are refused here: a broker would take any name.
Outcome<void> check_loggers(Session& session, const ConfigResource& resource,
                            const std::vector<ConfigChange>& changes) {
  const auto known = describe_resource(session, resource);
  if (!known) return std::unexpected(in_execution(known.error()));
  std::vector<std::string> unknown;
  for (const ConfigChange& change : changes)
    if (!is_client_logger(change) && std::ranges::find(*known, change.key, &ConfigEntry::name) == known->end())
      unknown.push_back(change.key);
  if (unknown.empty()) return {};
  return thrown("org.apache.kafka.common.errors.InvalidConfigurationException",
                fmt::format("Invalid broker logger(s): {}", fmt::join(unknown, ",")));
}

std::string hashed_names(const std::vector<std::string>& names, std::string_view separator) {
  const std::set<std::string_view> distinct(names.begin(), names.end());
  return fmt::format("{}", fmt::join(configs::java_order(std::vector(distinct.begin(), distinct.end())), separator));
}

// The keys that users, clients and addresses may have; in the words of Apache's tool.
Outcome<void> check_keys(const Entities& entities, const std::vector<ConfigChange>& changes) {
  const bool is_ip = entities.type() == ips_type;
  const bool with_client = entities.type() == clients_type || entities.types.size() == 2;
  const auto knows = [&](const std::string& key) {
    return is_ip ? is_connection_quota(key) : is_quota(key) || (!with_client && is_mechanism(key));
  };
  std::vector<std::string> added, deleted;
  for (const ConfigChange& change : changes)
    if (!knows(change.key)) (change.value ? added : deleted).push_back(change.key);
  if (added.empty() && deleted.empty()) return {};
  if (is_ip) {
    added.insert(added.end(), deleted.begin(), deleted.end());
    return refused(fmt::format(
        "Only connection quota configs can be added for 'ips' using --bootstrap-server. Unexpected config names: {}",
        hashed_names(added, ", ")));
  }
  return refused(
      fmt::format("Only quota {}configs can be {} for '{}' using --bootstrap-server. Unexpected config names: {}",
                  with_client ? "" : "and SCRAM credential ", added.empty() ? "deleted" : "added",
                  with_client ? clients_type : users_type, hashed_names(added.empty() ? deleted : added, ",")));
}

Outcome<void> alter_clients(Session& session, const Entities& entities, const std::vector<ConfigChange>& changes) {
  if (auto checked = check_keys(entities, changes); !checked) return checked;
  const auto credentials =
      std::ranges::count_if(changes, [](const ConfigChange& one) { return is_mechanism(one.key); });
  if (credentials == 0) return alter_quotas(session, entities, changes);
  if (entities.has_default())
    return refused(
        "The use of --entity-default or --user-defaults is not allowed with User SCRAM Credentials using "
        "--bootstrap-server.");
  if (static_cast<std::size_t>(credentials) != changes.size())
    return refused(
        "Cannot alter both quota and SCRAM credential configs simultaneously for 'users' using --bootstrap-server.");
  return alter_credentials(session, entities.names.front(), changes);
}

Outcome<void> alter(Session& session, const Options& options, const Entities& entities) {
  const auto changes = read_changes(options);
  if (!changes) return std::unexpected(changes.error());
  if (const auto kind = resource_kind(entities.type())) {
    const ConfigResource resource{*kind, entities.names.front()};
    if (*kind == ConfigKind::broker_logger)
      if (auto checked = check_loggers(session, resource, *changes); !checked) return checked;
    const Outcome<void> changed = change_resource(session, resource, *changes);
    if (!changed) return std::unexpected(in_execution(changed.error()));
  } else if (auto changed = alter_clients(session, entities, *changes); !changed) {
    return changed;
  }
  if (entities.names.front().empty()) {
    say("Completed updating default config for {} in the cluster.\n", entities.type());
  } else {
    say("Completed updating config for {} {}.\n", entities.singular(), entities.names.front());
  }
  return {};
}

// The names of what exists of a kind.
Outcome<std::vector<std::string>> existing(Session& session, ConfigKind kind) {
  std::vector<std::string> names;
  if (kind == ConfigKind::client_metrics) return list_resources(session, kind);
  if (kind == ConfigKind::group) {
    const auto groups = list_groups(session, {});
    if (!groups) return std::unexpected(groups.error());
    std::set<std::string> all;
    for (const ListedGroup& group : *groups) all.insert(group.id);
    // Brokers before Kafka 4.1 do not list configurations of groups.
    if (const auto configured = list_resources(session, kind)) all.insert(configured->begin(), configured->end());
    names.assign(all.begin(), all.end());
    return names;
  }
  if (kind == ConfigKind::topic) {
    const Outcome<Catalog> catalog = ask_catalog(session);
    if (!catalog) return std::unexpected(catalog.error());
    for (const auto& [name, topic] : catalog->topics) names.push_back(name);
    return names;
  }
  const client::ClientResult<void> refreshed = session.wait(session.cluster().refresh({}));
  if (!refreshed) return std::unexpected(refused_by_broker(api::ErrorCode::network_exception));
  for (const auto& [node, address] : session.cluster().brokers()) names.push_back(std::to_string(node));
  names.emplace_back();  // the default of all brokers
  return names;
}

// What was set for this kind itself, and not for something behind it.
api::ConfigSource own_source(const ConfigResource& resource) {
  switch (resource.kind) {
    case ConfigKind::topic:
      return api::ConfigSource::topic;
    case ConfigKind::broker:
      return resource.name.empty() ? api::ConfigSource::all_brokers : api::ConfigSource::this_broker;
    case ConfigKind::broker_logger:
      return api::ConfigSource::logger;
    case ConfigKind::client_metrics:
      return api::ConfigSource::client_metrics;
    case ConfigKind::group:
      return api::ConfigSource::group;
  }
  return api::ConfigSource::by_default;
}

Outcome<void> print_resource(const Session& session, const Options& options, const Entities& entities,
                             const ConfigResource& resource, const admin::Result<admin::ConfigEntries>& configs) {
  const bool all = options.has("all");
  if (resource.name.empty()) {
    say("Default configs for {} in the cluster are:\n", entities.type());
  } else {
    say("{} configs for {} {} are:\n", all ? "All" : "Dynamic", entities.singular(), shown(resource.name));
  }
  if (!configs) return std::unexpected(in_execution(session.refusal(configs.error(), "describeConfigs")));
  for (const ConfigEntry& config : *configs) {
    if (!all && resource.kind != ConfigKind::broker_logger && config.source != own_source(resource)) continue;
    std::vector<std::string> synonyms;
    for (const ConfigEntry::Synonym& synonym : config.synonyms)
      synonyms.push_back(
          fmt::format("{}:{}={}", source_name(synonym.source), synonym.name, shown(synonym.value.value_or("null"))));
    say("  {}={} sensitive={} synonyms={{{}}}\n", config.name, shown(config.value.value_or("null")), config.sensitive,
        fmt::join(synonyms, ", "));
  }
  return {};
}

Outcome<void> print_resources(Session& session, const Options& options, const Entities& entities, ConfigKind kind,
                              std::span<const std::string> names) {
  // Each broker answers for itself, and one that is down must not delay those before it.
  const std::size_t per_request = kind == ConfigKind::broker || kind == ConfigKind::broker_logger ? 1 : 100;
  while (!names.empty()) {
    const auto part = names.first(std::min(per_request, names.size()));
    names = names.subspan(part.size());
    std::set<ConfigResource> resources;
    for (const std::string& name : part) resources.insert({kind, name});
    const auto found = session.wait(admin::describe_configs(session.admin(), resources, {.with_synonyms = true}));
    for (const std::string& name : part) {
      const ConfigResource resource{kind, name};
      if (auto printed = print_resource(session, options, entities, resource, found.at(resource)); !printed)
        return printed;
    }
  }
  return {};
}

Outcome<void> describe(Session& session, const Options& options, const Entities& entities) {
  const auto kind = resource_kind(entities.type());
  if (!kind) {
    if (auto told = describe_quotas(session, entities); !told) return told;
    if (entities.type() == ips_type || entities.has_type(clients_type) || entities.has_default()) return {};
    return describe_credentials(session, entities.names);
  }
  std::vector<std::string> names = entities.names;
  if (names.empty() || !options.has("all")) {
    const auto known = existing(session, *kind);
    if (!known) return std::unexpected(in_execution(known.error()));
    if (names.empty()) {
      names = *known;
    } else if (!holds(*known, names.front())) {
      say("The {} '{}' doesn't exist and doesn't have dynamic config.\n", entities.singular(), names.front());
      return {};
    }
  }
  return print_resources(session, options, entities, *kind, names);
}

Outcome<void> work(const Options& options) {
  const Outcome<Entities> entities = read_entities(options);
  if (!entities) return std::unexpected(entities.error());
  const Outcome<Connection> connection = read_connection(options);
  if (!connection) return std::unexpected(connection.error());
  const auto session = Session::open(*connection);
  if (!session) return std::unexpected(session.error());
  if (!options.has("alter")) return describe(**session, options, *entities);
  if (entities->types.size() != entities->names.size())
    return refused("An entity name must be specified for every entity type");
  return alter(**session, options, *entities);
}

bool is_told_alone(const Refusal& refusal) {
  return refusal.type == "java.lang.IllegalArgumentException" || refusal.type.starts_with("joptsimple.") ||
         refusal.type.ends_with(".InvalidConfigurationException") ||
         refusal.type.ends_with(".UnsupportedVersionException");
}

}  // namespace

int run_configs(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(config_rules(), arguments);
  if (!options) return tell_thrown(terse(options.error().text).error());
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  const Outcome<void> done = work(*options);
  if (done) return success;
  if (done.error().type.empty()) return tell_usage(config_rules(), done.error().text);
  if (is_told_alone(done.error())) return tell_thrown(terse(done.error().text).error());
  std::vector<std::string> words;
  for (const std::string& argument : arguments) words.push_back(hide_secrets("", argument));
  complain("Error while executing config command with args '{}'\n{}\n", fmt::join(words, " "),
           done.error().as_thrown());
  return failed;
}

}  // namespace highwater::tools
