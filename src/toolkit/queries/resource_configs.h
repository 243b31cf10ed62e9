// Configurations of topics, brokers, groups and what else has some (KIP-133, KIP-339, KIP-1142).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/admin/configs.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {

using admin::ConfigChange;
using admin::ConfigEntry;
using admin::ConfigKind;
using admin::ConfigResource;

// By name.
Outcome<std::vector<ConfigEntry>> describe_resource(Session& session, const ConfigResource& resource);

Outcome<void> change_resource(Session& session, const ConfigResource& resource,
                              const std::vector<ConfigChange>& changes);

// The names of resources that have a configuration.
Outcome<std::vector<std::string>> list_resources(Session& session, ConfigKind kind);

// "DYNAMIC_TOPIC_CONFIG"
std::string_view source_name(api::ConfigSource source);

}  // namespace highwater::tools
