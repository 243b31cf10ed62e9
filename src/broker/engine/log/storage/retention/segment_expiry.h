// Finds the oldest segments of a log that retention lets go, by machines/log/retention.h. It removes nothing.
// Kafka: UnifiedLog.deleteOldSegments.
#pragma once

#include <string>
#include <vector>

#include "broker/engine/log/storage/reading/log_lookup.h"
#include "broker/machines/log/retention.h"
#include "common/foundation/base/log.h"

namespace highwater::engine {

class SegmentExpiry {
 public:
  SegmentExpiry(LogStore& store, TimeLookup& times) : store_(store), times_(times) {}

  // A segment that the settings or the log's start let go, with everything before it.
  struct Leaving {
    Offset base = 0;
    Offset end = 0;  // where the log would begin
    log::Fate why = log::Fate::stays;
    bool keeps_start = false;  // only the local start moves, if any
  };
  io::Task<std::vector<Leaving>> find_leaving(Offset high_watermark);
  io::Task<std::vector<Leaving>> find_expired_uploads(Offset high_watermark);
  io::Task<void> tell_of(std::vector<Leaving> leaving, Logger to);
  log::RetentionLimits retention_limits() const;

 private:
  enum class Retain : bool { locally, at_all };
  io::Task<std::vector<Leaving>> judge_segments(Offset high_watermark, Retain scope);
  log::RetentionLimits total_retention() const;
  io::Task<std::string> describe(Segment& segment);

  LogStore& store_;
  TimeLookup& times_;
};

}  // namespace highwater::engine
