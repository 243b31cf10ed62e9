// The keys that Apache Kafka passes to the two plug-ins of tiered storage (`rsm.config.*`, `rlmm.config.*`), and the
// URL that can replace them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"
#include "common/machines/configs/tiering_settings.h"

namespace highwater::configs {

// Fills `store`, `format` and `metadata_topic` of a broker with tiered storage. The failure names the key.
Result<void, KeyFailure> read_plugin_settings(const ConfigMap& broker, TieringSettings& settings);

bool is_tiering_plugin_key(std::string_view name, const ConfigMap& broker);
// For such a key: nothing if it acts, or if the configuration is refused.
std::optional<std::string> why_plugin_key_is_unused(std::string_view name, const ConfigMap& broker);
// The same for a key of Kafka's own. Nothing also if it is not one of tiered storage, or has its default.
std::optional<std::string> why_tiering_key_is_unused(std::string_view name, const ConfigMap& broker);

}  // namespace highwater::configs
