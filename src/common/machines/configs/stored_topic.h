// A topic's configuration as the metadata log has it. Another release or product may have accepted keys and values that
// this one would refuse. They must not cost the topic its other keys, such as cleanup.policy.
#pragma once

#include <string>
#include <vector>

#include "common/machines/configs/topic_settings.h"

namespace highwater::configs {

struct StoredTopic {
  TopicSettings settings;
  std::vector<std::string> invalid;  // a sentence for each known key whose value is left out
};

// Unknown keys are left out too; waiting_settings() names them.
StoredTopic read_stored_topic(const TopicSettings& defaults, const ConfigMap& stored);

}  // namespace highwater::configs
