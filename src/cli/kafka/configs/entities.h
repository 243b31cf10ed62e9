// Whose configuration kafka-configs is asked for.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "toolkit/framework/options.h"
#include "toolkit/queries/resource_configs.h"

namespace highwater::tools {

inline constexpr std::string_view topics_type = "topics";
inline constexpr std::string_view clients_type = "clients";
inline constexpr std::string_view users_type = "users";
inline constexpr std::string_view brokers_type = "brokers";
inline constexpr std::string_view ips_type = "ips";
inline constexpr std::string_view client_metrics_type = "client-metrics";
inline constexpr std::string_view groups_type = "groups";
inline constexpr std::string_view loggers_type = "broker-loggers";

// Types and names stand in pairs, as far as there are names. An empty name is the default of its type.
struct Entities {
  std::vector<std::string> types;
  std::vector<std::string> names;

  bool has_type(std::string_view type) const;
  bool has_default() const;
  bool has_name() const;  // one that is not a default
  const std::string& type() const { return types.front(); }
  // "topic" for "topics"
  std::string singular() const { return type().substr(0, type().size() - 1); }
};

OptionRules config_rules();
// Refuses combinations that make no sense.
Outcome<Entities> read_entities(const Options& options);
// Nothing for what has quotas.
std::optional<ConfigKind> resource_kind(std::string_view type);

}  // namespace highwater::tools
