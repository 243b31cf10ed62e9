#include "broker/node/hidden_settings.h"

#include <string>

#include "common/machines/configs/dynamic_broker.h"

namespace highwater::node {

// Values are left out, because some are secret.
void warn_of_hidden_settings(const configs::BrokerSettings& settings, const metadata::MetadataImage& image,
                             const Logger& log) {
  const std::string id = std::to_string(settings.node_id);
  const configs::ConfigMap of_all = configs::usable_dynamic_configs(image.configs(metadata::ResourceType::broker, ""),
                                                                    configs::BrokerLevel::all_brokers);
  const configs::ConfigMap own = configs::usable_dynamic_configs(image.configs(metadata::ResourceType::broker, id),
                                                                 configs::BrokerLevel::one_broker);
  for (const auto& [key, value] : settings.text) {
    // log.retention.ms also overrides log.retention.hours.
    const std::string name(configs::broker_key_family(key).front());
    const configs::ConfigMap& stored = own.contains(name) ? own : of_all;
    const auto found = stored.find(name);
    // The file's references to secrets are resolved, and the stored ones are not.
    if (found == stored.end() || found->second == value || found->second.contains("${")) continue;
    log.warn(
        "{} in this node's configuration has no effect, because the cluster stores another value. Change the stored "
        "value with: highwater configs --bootstrap-server HOST:9092 --alter --entity-type brokers {} --add-config "
        "{}=VALUE",
        key, own.contains(name) ? "--entity-name " + id : "--entity-default", name);
  }
}

}  // namespace highwater::node
