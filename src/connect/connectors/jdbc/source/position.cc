#include "connect/connectors/jdbc/source/position.h"

#include "serde/datetime/calendar.h"

namespace highwater::connect::jdbc_source {

// As in java.sql.Timestamp, the nanoseconds are the whole fraction of the second.
Result<Position> Position::from_json(const Json& offset) {
  if (offset.is_null()) return Position();
  const auto malformed = failure("the offset must have integers named incrementing, timestamp and timestamp_nanos");
  for (const Json::Member& member : offset.members()) {
    if (member.key.starts_with("highwater.")) continue;
    const bool is_known = member.key == "incrementing" || member.key == "timestamp" || member.key == "timestamp_nanos";
    if (!is_known || !member.value.as_int()) return malformed;
  }
  Position position{.id = offset["incrementing"].as_int()};
  const auto milliseconds = offset["timestamp"].as_int();
  if (!milliseconds) return position;
  const std::int64_t nanos =
      offset["timestamp_nanos"].as_int().value_or(datetime::floor_mod(*milliseconds, 1000) * 1'000'000);
  if (*milliseconds > max_time_ms || *milliseconds < -max_time_ms || nanos < 0 || nanos > 999'999'999) return malformed;
  position.time_us = (datetime::floor_div(*milliseconds, 1000) * 1'000'000) + (nanos / 1000);
  return position;
}

Json Position::to_json() const {
  Json offset = Json::object();
  if (time_us) offset.add("timestamp_nanos", datetime::floor_mod(*time_us, 1'000'000) * 1000);
  if (id) offset.add("incrementing", *id);
  if (time_us) offset.add("timestamp", datetime::floor_div(*time_us, 1000));
  return offset;
}

}  // namespace highwater::connect::jdbc_source
