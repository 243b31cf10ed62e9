// Where a table or query continues: all rows up to here are delivered. Stored as Confluent's source stores it.
#pragma once

#include <cstdint>
#include <optional>

#include "foundation/base/result.h"
#include "foundation/json/json.h"

namespace highwater::connect::jdbc_source {

inline constexpr std::int64_t max_time_ms = INT64_MAX / 1000 - 86'400'000;  // has microseconds in any zone
inline constexpr char storage_member[] = "highwater.storage";  // of an offset: what a dialect keeps with it

struct Position {
  std::optional<std::int64_t> time_us;  // since 1970 in UTC
  std::optional<std::int64_t> id;

  // Null is the start.
  static Result<Position> from_json(const Json& offset);
  Json to_json() const;

  bool operator==(const Position&) const = default;
};

}  // namespace highwater::connect::jdbc_source
