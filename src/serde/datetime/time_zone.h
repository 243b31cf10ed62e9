// Time zones by their Java ids, from the system's tzdata. Immutable, cheap to copy and safe to share between threads.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater::datetime {

class TimeZone {
 public:
  TimeZone() = default;  // UTC
  // "Europe/London", "UTC", "+02:00", "GMT-5", or a common abbreviation such as "PST", which stands for its region.
  static Result<TimeZone> find(std::string_view id);

  std::string_view id() const;
  // Seconds east of UTC.
  int offset_at(std::int64_t time_ms) const;
  std::string abbreviation_at(std::int64_t time_ms) const;
  // "Pacific Standard Time" for the common zones, otherwise the abbreviation.
  std::string name_at(std::int64_t time_ms) const;

  // These wrap around at the ends of the range.
  std::int64_t to_local(std::int64_t time_ms) const;
  // As in Java, a local time that is skipped or repeated uses the offset before the transition.
  std::int64_t to_utc(std::int64_t local_ms) const;

 private:
  struct Rules;
  std::shared_ptr<const Rules> rules_;
};

// Consumes Z, +H, +HH, +HHmm, +HH:mm or one of these with seconds. Returns seconds east of UTC.
std::optional<int> take_utc_offset(std::string_view& text);
// Consumes an id, an abbreviation or a full name.
std::optional<TimeZone> take_time_zone(std::string_view& text);

}  // namespace highwater::datetime
