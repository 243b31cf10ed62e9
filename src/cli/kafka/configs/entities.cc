#include "cli/kafka/configs/entities.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <set>

#include "common/foundation/base/whole_number.h"
#include "common/io/linux/addresses.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port", "The brokers to connect to."},
    OptionRule{"bootstrap-controller", Takes::text, "host:port", "The controllers to connect to."},
    OptionRule{"command-config", Takes::text, "file", "A properties file for the admin client."},
    OptionRule{"alter", Takes::nothing, "", "Change configurations."},
    OptionRule{"describe", Takes::nothing, "", "Show configurations."},
    OptionRule{"all", Takes::nothing, "", "With --describe: also show static and default values."},
    OptionRule{"entity-type", Takes::text, "type",
               "The entity type: topics, clients, users, brokers, broker-loggers, ips, client-metrics or groups."},
    OptionRule{"entity-name", Takes::text, "name", "The name of the entity of --entity-type."},
    OptionRule{"entity-default", Takes::nothing, "",
               "The default entity of --entity-type: clients, users, brokers or ips."},
    OptionRule{"add-config", Takes::text, "a=b,c=[d,e]",
               "Keys to set; put a value with commas in brackets. `highwater keys` lists the keys."},
    OptionRule{"add-config-file", Takes::text, "file", "A properties file with keys to set."},
    OptionRule{"delete-config", Takes::text, "a,b", "Keys to delete."},
    OptionRule{"topic", Takes::text, "name", "A topic."},
    OptionRule{"client", Takes::text, "id", "A client ID."},
    OptionRule{"client-defaults", Takes::nothing, "", "The default of all clients."},
    OptionRule{"user", Takes::text, "name", "A user."},
    OptionRule{"user-defaults", Takes::nothing, "", "The default of all users."},
    OptionRule{"broker", Takes::text, "id", "A broker."},
    OptionRule{"broker-defaults", Takes::nothing, "", "The default of all brokers."},
    OptionRule{"broker-logger", Takes::text, "id", "The broker whose log levels to show or change."},
    OptionRule{"ip", Takes::text, "address", "A client IP address."},
    OptionRule{"ip-defaults", Takes::nothing, "", "The default of all IP addresses."},
    OptionRule{"group", Takes::text, "id", "A group."},
    OptionRule{"client-metrics", Takes::text, "name", "A client metrics subscription."},
};

struct Flag {
  std::string_view option;
  std::string_view type;
};
constexpr std::array<Flag, 8> name_flags = {{{"topic", topics_type},
                                             {"client", clients_type},
                                             {"user", users_type},
                                             {"broker", brokers_type},
                                             {"broker-logger", loggers_type},
                                             {"ip", ips_type},
                                             {"client-metrics", client_metrics_type},
                                             {"group", groups_type}}};
constexpr std::array<Flag, 4> default_flags = {{{"client-defaults", clients_type},
                                                {"user-defaults", users_type},
                                                {"broker-defaults", brokers_type},
                                                {"ip-defaults", ips_type}}};
constexpr std::array<std::string_view, 8> all_types = {loggers_type, topics_type, clients_type,        users_type,
                                                       brokers_type, ips_type,    client_metrics_type, groups_type};

std::unexpected<Refusal> refused(std::string text) {
  return thrown("java.lang.IllegalArgumentException", std::move(text));
}

Outcome<Entities> collect(const Options& options) {
  Entities entities{.types = options.values("entity-type"), .names = {}};
  for (const auto& [option, value] : options.in_order({"entity-name", "entity-default"}))
    entities.names.push_back(value.value_or(""));
  for (const Flag& flag : name_flags)
    if (options.has(flag.option)) {
      const auto name = options.text(flag.option);
      if (!name) return std::unexpected(name.error());
      entities.types.emplace_back(flag.type);
      entities.names.push_back(**name);
    }
  for (const Flag& flag : default_flags)
    if (options.has(flag.option)) {
      entities.types.emplace_back(flag.type);
      entities.names.emplace_back();
    }
  return entities;
}

Outcome<void> check_types(const Options& options, const Entities& entities) {
  std::set<std::string> once;
  std::vector<std::string> twice;
  for (const std::string& type : entities.types)
    if (!once.insert(type).second) twice.push_back(type);
  if (!twice.empty()) return refused(fmt::format("Duplicate entity type(s) specified: {}", fmt::join(twice, ",")));
  if (options.count({"bootstrap-server", "bootstrap-controller"}) == 0)
    return refused("Either --bootstrap-server or --bootstrap-controller must be specified.");
  for (const std::string& type : entities.types)
    if (!holds(all_types, type))
      return refused(
          fmt::format("Invalid entity type {}, the entity type must be one of {} with a --bootstrap-server or "
                      "--bootstrap-controller argument",
                      type, fmt::join(all_types, ", ")));
  if (entities.types.empty()) return refused("At least one entity type must be specified");
  if (once.size() > 1 && once != std::set<std::string>{std::string(users_type), std::string(clients_type)})
    return refused("Only 'users' and 'clients' entity types may be specified together");
  const auto is_given = [&options](const Flag& flag) { return options.has(flag.option); };
  if (options.count({"entity-name", "entity-type", "entity-default"}) > 0 &&
      (std::ranges::any_of(name_flags, is_given) || std::ranges::any_of(default_flags, is_given)))
    return refused("--entity-{type,name,default} should not be used in conjunction with specific entity flags");
  if (options.count({"bootstrap-server", "bootstrap-controller"}) == 2)
    return refused("Only one of --bootstrap-server or --bootstrap-controller can be specified");
  return {};
}

Outcome<void> check_names(const Entities& entities) {
  for (const std::string& name : entities.names) {
    if (name.empty()) continue;
    if ((entities.has_type(brokers_type) || entities.has_type(loggers_type)) && !whole_number<NodeId>(name))
      return refused(fmt::format("The entity name for {} must be a valid integer broker id, but it is: {}",
                                 entities.type(), name));
    if (entities.has_type(ips_type) && io::resolve({.host = name, .port = 0}, io::NameLookup::full).empty())
      return refused(fmt::format("The entity name for {} must be a valid IP or resolvable host, but it is: {}",
                                 entities.type(), name));
  }
  return {};
}

bool has_defaults(const Entities& entities) {
  return entities.has_type(users_type) || entities.has_type(clients_type) || entities.has_type(brokers_type) ||
         entities.has_type(ips_type);
}

Outcome<void> check_alter(const Options& options, const Entities& entities) {
  if (has_defaults(entities)) {
    if (entities.names.empty())
      return refused(
          "An entity-name or default entity must be specified with --alter of users, clients, brokers or ips");
  } else if (!entities.has_name()) {
    return refused(fmt::format("An entity name must be specified with --alter of {}", fmt::join(entities.types, ",")));
  }
  if (options.count({"add-config", "add-config-file"}) == 2)
    return refused("Only one of --add-config or --add-config-file must be specified");
  if (options.count({"add-config", "add-config-file", "delete-config"}) == 0)
    return refused(
        "At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter");
  return {};
}

Outcome<void> check_describe(const Options& options, const Entities& entities) {
  if (!has_defaults(entities) && options.has("entity-default"))
    return refused(
        fmt::format("--entity-default must not be specified with --describe of {}", fmt::join(entities.types, ",")));
  if (entities.has_type(loggers_type) && !entities.has_name())
    return refused(
        fmt::format("An entity name must be specified with --describe of {}", fmt::join(entities.types, ",")));
  return {};
}

}  // namespace

bool Entities::has_type(std::string_view wanted) const { return holds(types, wanted); }
bool Entities::has_default() const { return holds(names, ""); }
bool Entities::has_name() const {
  return std::ranges::any_of(names, [](const std::string& name) { return !name.empty(); });
}

OptionRules config_rules() { return option_rules; }

Outcome<Entities> read_entities(const Options& options) {
  if (options.count({"alter", "describe"}) != 1)
    return misused("Command must include exactly one action: --describe, --alter");
  if (auto alone = exclude(options, "describe", {"add-config", "delete-config"}); !alone)
    return std::unexpected(alone.error());
  Outcome<Entities> entities = collect(options);
  if (!entities) return entities;
  Outcome<void> checked = check_types(options, *entities);
  if (checked) checked = check_names(*entities);
  if (checked) checked = options.has("alter") ? check_alter(options, *entities) : check_describe(options, *entities);
  if (!checked) return std::unexpected(checked.error());
  return entities;
}

std::optional<ConfigKind> resource_kind(std::string_view type) {
  if (type == topics_type) return ConfigKind::topic;
  if (type == brokers_type) return ConfigKind::broker;
  if (type == loggers_type) return ConfigKind::broker_logger;
  if (type == client_metrics_type) return ConfigKind::client_metrics;
  if (type == groups_type) return ConfigKind::group;
  return std::nullopt;
}

}  // namespace highwater::tools
