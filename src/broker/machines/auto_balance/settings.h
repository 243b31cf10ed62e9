// The highwater.auto.balance keys, as they hold for the active controller.
#pragma once

#include <cstdint>

#include "common/foundation/base/time.h"
#include "common/machines/configs/topic_settings.h"
#include "common/machines/metadata/image.h"

namespace highwater::balance {

struct AutoSettings {
  bool is_on = false;
  Duration interval;
  Duration dead_after;
  std::int64_t throttle = 0;  // bytes per second
  std::int32_t disk_percent_max = 0;
};

// Dynamic values take precedence over the node's `file`.
AutoSettings auto_settings(const configs::ConfigMap& file, const metadata::MetadataImage& image, NodeId node);

}  // namespace highwater::balance
