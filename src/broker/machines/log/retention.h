// Which of the oldest segments of a log go: for its start, its size or its age. Rules of UnifiedLog.deleteOldSegments
// and deletableSegments: only a run of the oldest, nothing that reaches above the high watermark, and never an empty
// segment at the end, which would only be made anew.
//
//   Retention retention(log, limits, now);
//   for each segment from the oldest on: retention.judge(segment), until one stays
//
// The newest timestamp of a segment may have to be read from a file, so it is asked for only when it decides.
#pragma once

#include <cstdint>
#include <optional>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"

namespace highwater::log {

// A negative value is no limit. Without `delete` in cleanup.policy both are negative, and only the log's start decides.
struct RetentionLimits {
  std::int64_t age_ms = -1;      // retention.ms
  std::int64_t size_bytes = -1;  // retention.bytes
};

struct LogExtent {
  Offset start = 0;
  Offset high_watermark = 0;
  std::uint64_t size_bytes = 0;
  // For local retention: what lies at or above it is not known to be in remote storage.
  Offset uploaded_end = INT64_MAX;
};

struct OldSegment {
  enum class Place : std::uint8_t { before_others, last };
  Place place = Place::before_others;
  Offset end = 0;  // base of the next one, or the end of the log
  std::uint64_t size_bytes = 0;
  // Largest timestamp of its records, or when its file was changed last where they have none.
  std::optional<std::int64_t> newest_ms;
};

enum class Fate : std::uint8_t {
  stays,
  below_start,  // nobody may read anything in it
  too_large,    // without it the log still has its size
  too_old,
  needs_space,    // not due, but uploaded, and the disk is short of space; never a result of Retention
  ask_newest,     // judge it again with its newest timestamp
  awaits_upload,  // it is due, but stays; the active segment must be rolled for that
};

class Retention {
 public:
  Retention(const LogExtent& log, const RetentionLimits& limits, WallTime now);

  // A segment that is judged to go no longer counts towards the log's size when later segments are judged.
  Fate judge(const OldSegment& segment);

 private:
  Offset start_;
  Offset high_watermark_;
  Offset uploaded_end_;
  std::optional<std::int64_t> surplus_;  // bytes above the size limit
  std::int64_t age_ms_;
  WallTime now_;
};

}  // namespace highwater::log
