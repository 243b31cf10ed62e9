// The `share.coordinator.*` settings that the state machine uses.
#pragma once

#include <cstdint>

#include "common/foundation/base/time.h"

namespace highwater::share_state {

struct Settings {
  std::int32_t updates_per_snapshot = 500;
  Duration cold_snapshot_interval = Duration::from_seconds(300);
  Duration prune_interval = Duration::from_seconds(300);
};

}  // namespace highwater::share_state
