#include "broker/machines/log/retention.h"

#include "common/foundation/base/planted.h"

namespace highwater::log {

Retention::Retention(const LogExtent& log, const RetentionLimits& limits, WallTime now)
    : start_(log.start),
      high_watermark_(log.high_watermark),
      uploaded_end_(log.uploaded_end),
      age_ms_(limits.age_ms),
      now_(now) {
  if (limits.size_bytes >= 0) surplus_ = static_cast<std::int64_t>(log.size_bytes) - limits.size_bytes;
}

Fate Retention::judge(const OldSegment& segment) {
  const auto size = static_cast<std::int64_t>(segment.size_bytes);
  const bool is_last = segment.place == OldSegment::Place::last;
  if (segment.end > high_watermark_ || (is_last && size == 0)) return Fate::stays;
  Fate fate = Fate::stays;
  const bool is_surplus = surplus_.has_value() && *surplus_ >= (HW_PLANTED("retention_takes_too_much") ? 1 : size);
  if (!is_last && segment.end <= start_) {
    fate = Fate::below_start;
  } else if (is_surplus) {
    fate = Fate::too_large;
  } else if (age_ms_ >= 0) {
    if (!segment.newest_ms.has_value()) return Fate::ask_newest;
    // A timestamp of the future is negative here: the segment stays until the clock has passed it.
    if (now_.ms - *segment.newest_ms > age_ms_) fate = Fate::too_old;
  }
  const bool is_due = fate == Fate::too_large || fate == Fate::too_old;
  if (is_due && segment.end > uploaded_end_) return Fate::awaits_upload;
  if (fate != Fate::stays && surplus_.has_value()) *surplus_ -= size;
  return fate;
}

}  // namespace highwater::log
