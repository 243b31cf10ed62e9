// How long a closed segment waits for its upload (KIP-1241). Kafka: RLMCopyTask.isEligibleForUpload.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/machines/log/retention.h"
#include "common/foundation/base/time.h"

namespace highwater::tiering {

// remote.copy.lag.ms and remote.copy.lag.bytes. A segment is due when either has passed; a negative one never passes.
struct CopyLag {
  std::int64_t ms = 0;
  std::int64_t bytes = -1;

  // Lowers each lag to the limit, which also replaces -1. Retention removes only uploaded segments, so a longer lag
  // would keep records beyond it. The validation of a topic cannot exclude that: the broker's defaults may change.
  CopyLag within(const log::RetentionLimits& limits) const;
  bool delays() const { return ms != 0 && bytes != 0; }

  bool operator==(const CopyLag&) const = default;
};

struct WaitingSegment {
  std::uint64_t newer_bytes = 0;          // of all later segments, with the active one
  std::optional<std::int64_t> newest_ms;  // as in log::OldSegment
};

enum class CopyTime : std::uint8_t {
  now,
  later,
  ask_newest,  // ask again with newest_ms, which may have to be read from a file
};
CopyTime copy_time(const CopyLag& lag, const WaitingSegment& segment, WallTime now);

}  // namespace highwater::tiering
