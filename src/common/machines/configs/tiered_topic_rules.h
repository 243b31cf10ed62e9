// Kafka's rules for topics with remote.storage.enable=true (LogConfig.validateTopicLogConfigValues), in its words.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/foundation/base/result.h"
#include "common/machines/configs/topic_settings.h"

namespace highwater::configs {

struct LocalRetention {
  std::string_view key;
  std::int64_t local;
  std::string_view whole_key;
  std::int64_t whole;
};

// Local retention may not exceed total retention.
Result<void> check_local_retention(const LocalRetention& retention);
// The same for size and age, under the names of the topic's keys.
Result<void> check_local_retention(const TopicSettings& topic);

// A segment must be due for copying before local retention wants it gone. `prefix` is "log." for the broker's keys.
Result<void> check_copy_lag(const TopicSettings& topic, std::string_view prefix);

// validate_topic_configs(), and the rules that only a server can apply. `broker` is its configuration.
Result<void> validate_topic_on_server(const TopicSettings& defaults, const ConfigMap& overrides,
                                      const ConfigMap& broker);

}  // namespace highwater::configs
