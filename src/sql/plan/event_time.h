// How the columns of a relation relate to the timestamps of its records, and what that allows operators to forget.
#pragma once

#include <cstdint>
#include <optional>

#include "sql/plan/relation.h"

namespace highwater::sql {

// State that event time has made useless is kept this much longer, for records that are out of order.
inline constexpr std::int64_t state_grace = 86'400'000;

// How far a time can lie behind and ahead of its record's timestamp.
struct TimeSkew {
  std::int64_t behind = 0;
  std::int64_t ahead = 0;

  bool operator==(const TimeSkew&) const = default;
};
// Known only for a stream, and for what derives from ROWTIME or from the TIMESTAMP column of a source.
std::optional<TimeSkew> time_skew(const RelationNode& node, const Expr& time);
inline bool is_event_time(const RelationNode& node, const Expr& time) { return time_skew(node, time) == TimeSkew(); }

// A column that TUMBLE or HOP has added.
struct WindowBound {
  const RelationNode* windows = nullptr;
  std::int64_t size = 0;
  std::int64_t offset = 0;  // from the window's start
  // As in Expiry. None if the rows of an old window may still change.
  std::optional<std::int64_t> lifetime;
};
std::optional<WindowBound> find_window_bound(const RelationNode& node, const Expr& column);
// Also knows the windows of TUMBLE and HOP.
std::optional<Expiry> expiry_of(const Exprs& key, const RelationNode& input);

// What the terms of a join's condition imply for the timestamps of two partners.
struct TimeBounds {
  JoinWindow window;
  bool is_exact = false;  // and they say nothing else
};
std::optional<TimeBounds> find_time_bounds(const Exprs& terms, const RelationNode& left, const RelationNode& right);

inline constexpr std::string_view state_ttl_property = "highwater.state.ttl.ms";
TimeToLive state_ttl(const Properties& properties);

// A view covers all its input in any order, so its windows of TUMBLE and HOP expire only after a time to live.
void keep_windows_of_view(Plan& plan, const TimeToLive& ttl);

}  // namespace highwater::sql
