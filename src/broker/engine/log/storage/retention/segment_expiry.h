// Finds the oldest segments of a log that retention may delete, by machines/log/retention.h. It removes nothing.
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
  SegmentExpiry(const LogState& state, LogReader& reader, TimeLookup& times)
      : state_(state), reader_(reader), times_(times) {}

  // A segment that may be deleted with all earlier ones, because of retention or the log start offset.
  struct Deletable {
    Offset base = 0;
    Offset end = 0;  // where the log would begin
    log::Fate why = log::Fate::stays;
    bool keeps_start = false;  // only the local start moves, if any
  };
  io::Task<std::vector<Deletable>> find_deletable(Offset high_watermark);
  io::Task<std::vector<Deletable>> find_expired_uploads(Offset high_watermark);
  io::Task<void> log_deletions(std::vector<Deletable> deletable, Logger to);
  log::RetentionLimits retention_limits() const;

 private:
  enum class Retain : bool { locally, at_all };
  io::Task<std::vector<Deletable>> judge_segments(Offset high_watermark, Retain scope);
  // A replica that was copied after compaction has no epoch before its first batch, and remote segments cannot hold
  // such offsets. Returns that batch's offset then, to which the log start must be raised; otherwise no_offset.
  io::Task<Offset> start_with_epoch();
  log::RetentionLimits total_retention() const;
  io::Task<std::string> describe(Segment& segment);

  const LogState& state_;
  LogReader& reader_;
  TimeLookup& times_;
};

}  // namespace highwater::engine
