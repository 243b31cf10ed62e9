#include "common/machines/configs/stored_topic.h"

#include "common/machines/configs/config_table.h"

namespace highwater::configs {

StoredTopic read_stored_topic(const TopicSettings& defaults, const ConfigMap& stored) {
  StoredTopic topic;
  ConfigMap usable;
  for (const auto& [name, value] : stored) {
    const ConfigKey* key = find_config(Scope::topic, name);
    if (key == nullptr) continue;
    if (const auto checked = check_value(*key, value)) {
      usable.emplace(name, value);
    } else {
      topic.invalid.push_back(checked.error().text);
    }
  }
  topic.settings = *resolve_topic_settings(defaults, usable);
  return topic;
}

}  // namespace highwater::configs
