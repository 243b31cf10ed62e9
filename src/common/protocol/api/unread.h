// How many offsets of a partition a group has left to read (docs/tools/lag.md). The tools, the console, the REST proxy
// and the brokers' metrics all count with this function.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "common/foundation/base/ids.h"

namespace highwater::api::unread {

enum class GroupKind : std::uint8_t {
  subscribed,     // the group assigns every partition of its topics: classic, consumer and streams groups
  self_assigned,  // it only stores offsets, and its consumers choose their partitions
  share,
};

// From where a partition's unread records are counted.
enum class Basis : std::uint8_t {
  committed,
  no_commit,   // from the start of the log
  deleted,     // from the start of the log, which has passed the offset
  beyond_end,  // the offset is beyond the end of the log: nothing is unread
  // These have no count:
  unused,       // a self-assigned or share group has no offset here, and may never read what the log holds
  unavailable,  // the log's offsets, or a share partition's lag, are unknown
};

struct Position {
  std::optional<Offset> offset = {};  // of the group
  std::optional<Offset> start = {};
  std::optional<Offset> end = {};  // the high watermark
  std::optional<std::int64_t> share_lag = {};
};

struct Count {
  Basis basis = Basis::unavailable;
  std::optional<std::int64_t> lag = {};  // as Apache Kafka's tools have it: needs an offset, and may be negative
  std::optional<std::int64_t> unread = {};
};

inline Count count(const Position& at, GroupKind kind) {
  std::optional<std::int64_t> lag = at.share_lag;
  if (kind != GroupKind::share && at.offset && at.end) lag = *at.end - *at.offset;
  if (!at.end || (!at.offset && !at.start)) return {Basis::unavailable, lag};
  const std::int64_t in_log = std::max<Offset>(*at.end - at.start.value_or(0), 0);
  if (!at.offset)
    return kind == GroupKind::subscribed || in_log == 0 ? Count{Basis::no_commit, lag, in_log}
                                                        : Count{Basis::unused, lag};
  if (*at.offset > *at.end) return {Basis::beyond_end, lag, 0};
  if (!lag) return {};
  if (*at.offset < at.start.value_or(0)) return {Basis::deleted, lag, std::min(*lag, in_log)};
  return {Basis::committed, lag, lag};
}

}  // namespace highwater::api::unread
