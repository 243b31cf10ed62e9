// Records that a share group has given up, and for which its dead-letter topic gets one record each (KIP-1191).
// Kafka: ShareGroupDLQRecordParameter.
#pragma once

#include <cstdint>

#include "common/foundation/base/ids.h"

namespace highwater::share {

enum class DeadLetterCause : std::uint8_t { rejected, delivery_limit };

struct DeadLetters {
  Offset first = 0;
  Offset last = 0;  // inclusive
  std::int16_t delivery_count = 0;
  DeadLetterCause cause = DeadLetterCause::rejected;

  bool operator==(const DeadLetters&) const = default;
};

// Why the last attempt to write dead letters failed.
enum class DeadLetterObstacle : std::uint8_t {
  none,
  invalid_name,
  topic_missing,
  topic_not_enabled,
  source_unreadable,
  produce_failed,
};

}  // namespace highwater::share
