// Admin calls about the configuration of topics, brokers, groups and client metrics (KIP-133, KIP-339, KIP-1142).
#pragma once

#include <set>

#include "client/admin/client.h"
#include "common/protocol/api/config_source.h"

namespace highwater::client::admin {

// The numbers of Kafka's ConfigResource.Type.
enum class ConfigKind : std::int8_t { topic = 2, broker = 4, broker_logger = 8, client_metrics = 16, group = 32 };

struct ConfigResource {
  ConfigKind kind = ConfigKind::topic;
  std::string name;  // empty: the default of all brokers

  auto operator<=>(const ConfigResource&) const = default;
};

struct ConfigEntry {
  struct Synonym {
    std::string name;
    std::optional<std::string> value;
    api::ConfigSource source = api::ConfigSource::by_default;
  };
  std::string name;
  std::optional<std::string> value;
  api::ConfigSource source = api::ConfigSource::by_default;
  bool sensitive = false;
  bool read_only = false;
  std::vector<Synonym> synonyms;
};
using ConfigEntries = std::vector<ConfigEntry>;  // sorted by name

struct ConfigQuery {
  std::vector<std::string> keys;  // empty: all
  bool with_synonyms = false;
};

io::Task<Results<ConfigResource, ConfigEntries>> describe_configs(Client client, std::set<ConfigResource> resources,
                                                                  ConfigQuery query = {});

io::Task<Result<ConfigEntries>> describe_config(Client client, const ConfigResource& resource, ConfigQuery query = {});

struct ConfigChange {
  std::string key;
  std::optional<std::string> value;  // no value deletes the key
};

// Applies all changes or none.
io::Task<Status> alter_config(Client client, const ConfigResource& resource, const std::vector<ConfigChange>& changes);

// Sorted by name.
io::Task<Result<std::vector<std::string>>> list_config_resources(Client client, ConfigKind kind);

}  // namespace highwater::client::admin
