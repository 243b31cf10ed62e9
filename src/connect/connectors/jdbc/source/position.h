// Where a table or query continues: all rows up to here are delivered. Stored as Confluent's source stores it.
#pragma once

#include <cstdint>
#include <optional>

#include "common/foundation/base/result.h"
#include "common/foundation/json/json.h"

namespace highwater::connect::jdbc_source {

inline constexpr std::int64_t max_time_ms = INT64_MAX / 1000 - 86'400'000;  // has microseconds in any zone
// Members of an offset with what a reader keeps to notice rows below it; see docs/dev/formats/connectors.md.
inline constexpr char storage_member[] = "highwater.storage";
inline constexpr char samples_member[] = "highwater.samples";
inline constexpr char server_member[] = "highwater.server.start";
inline constexpr char recent_member[] = "highwater.recent";
inline constexpr char abandoned_member[] = "highwater.abandoned";

struct Position {
  std::optional<std::int64_t> time_us;  // since 1970 in UTC
  std::optional<std::int64_t> id;

  // Null is the start.
  static Result<Position> from_json(const Json& offset);
  Json to_json() const;

  bool operator==(const Position&) const = default;
};

}  // namespace highwater::connect::jdbc_source
