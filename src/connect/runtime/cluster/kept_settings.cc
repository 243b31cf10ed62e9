#include "connect/runtime/cluster/kept_settings.h"

#include "common/foundation/base/try.h"
#include "common/http/message.h"
#include "connect/runtime/config/connector_classes.h"
#include "connect/runtime/tasks/sink_positions.h"

namespace highwater::connect {
namespace {

constexpr const char* standalone_owner = "highwater.kept:";  // in the offset store, in place of a connector's name

Json standalone_partition(const std::string& name) { return Json::object({{"connector", name}}); }

// Of a converter or transform, whose keys in `settings` have the prefix.
void add_plugin_defaults(Properties& former, const auto* type, const std::string& prefix, Properties settings) {
  if (type == nullptr || type->former_defaults == nullptr) return;
  for (const auto& [name, value] : type->former_defaults(take_prefix(settings, prefix))) former[prefix + name] = value;
}

}  // namespace

Properties former_defaults(const Properties& config, const WorkerConfig& worker) {
  const ConnectorClass* type = find_connector_class(trimmed_value(config, "connector.class"));
  if (type == nullptr) return {};
  Properties former = type->former_defaults != nullptr ? type->former_defaults(config) : Properties();
  for (const std::string key : {"key.converter", "value.converter"}) {
    const Properties& settings = trimmed_value(config, key).empty() ? worker.converters : config;
    if (!type->is_sink())
      add_plugin_defaults(former, find_class(converter_classes(), trimmed_value(settings, key), "Converter"), key + ".",
                          settings);
  }
  for (const std::string_view alias : http::split_list(trimmed_value(config, "transforms"))) {
    const std::string prefix = "transforms." + std::string(alias) + ".";
    add_plugin_defaults(former, find_class(transform_classes(), trimmed_value(config, prefix + "type")), prefix,
                        config);
  }
  std::erase_if(former, [&](const auto& entry) { return config.contains(entry.first); });
  return former;
}

KeptKeys keep_settings(Properties& config, const Properties& kept, const WorkerConfig& worker) {
  if (kept.empty()) return {};
  const Properties former = former_defaults(config, worker);
  KeptKeys keys;
  for (const auto& [key, value] : kept) {
    if (const auto omitted = former.find(key); omitted != former.end()) {
      config.insert(*omitted);
      keys.omitted.insert(key);
    } else if (trimmed_value(config, key) != value || !config.contains(key)) {
      continue;
    }
    keys.all.insert(key);
  }
  return keys;
}

Result<Properties> read_standalone_settings(OffsetStore& offsets, const std::string& name, const Properties& config,
                                            const WorkerConfig& worker) {
  HW_ASSIGN(const SourceOffsets own, offsets.read(name));
  if (const Json stored = offsets.last_read(standalone_owner, standalone_partition(name)); !stored.is_null())
    return properties_of(stored);
  const std::string_view group = trimmed_value(config, "consumer.override.group.id");
  HW_ASSIGN(const SourceOffsets positions,
            offsets.read(positions_owner(group.empty() ? "connect-" + name : std::string(group))));
  return own.empty() && positions.empty() ? Properties() : former_defaults(config, worker);
}

Result<void> write_standalone_settings(OffsetStore& offsets, const std::string& name, const Properties& kept) {
  const SourceOffset entry{standalone_partition(name), json_object(kept)};
  if (offsets.last_read(standalone_owner, entry.partition) == entry.offset) return {};
  return offsets.write(standalone_owner, {&entry, 1});
}

}  // namespace highwater::connect
