#include "broker/machines/auto_balance/settings.h"

#include "common/machines/configs/dynamic_broker.h"
#include "common/machines/configs/values.h"

namespace highwater::balance {

namespace {

configs::ConfigMap own_keys_of(const configs::ConfigMap& all) {
  const std::string prefix = "highwater.auto.balance";
  configs::ConfigMap own;
  for (auto at = all.lower_bound(prefix); at != all.end() && at->first.starts_with(prefix); ++at) own.insert(*at);
  return own;
}

}  // namespace

AutoSettings auto_settings(const configs::ConfigMap& file, const metadata::MetadataImage& image, NodeId node) {
  constexpr auto broker = metadata::ResourceType::broker;
  const configs::ConfigMap values =
      configs::effective_broker_configs({own_keys_of(file), own_keys_of(image.configs(broker, "")),
                                         own_keys_of(image.configs(broker, std::to_string(node)))});
  const configs::ConfigReader config(configs::Scope::broker, values);
  return {.is_on = config.text("highwater.auto.balance") == "full",
          .interval = Duration::from_ms(config.int32("highwater.auto.balance.interval.ms")),
          .dead_after = Duration::from_ms(config.int32("highwater.auto.balance.dead.broker.ms")),
          .throttle = config.integer("highwater.auto.balance.throttle.bytes.per.second"),
          .disk_percent_max = config.int32("highwater.auto.balance.max.disk.percent")};
}

}  // namespace highwater::balance
