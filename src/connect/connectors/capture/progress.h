// What both sources need for CaptureTask::progress().
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>
#include <vector>

#include "connect/api/clocks.h"
#include "connect/connectors/capture/signals.h"

namespace highwater::connect::capture {

// A read that a signal has asked for only repeats rows that consumers have.
inline std::vector<std::string> tables_without_rows(const SnapshotQueue& queue) {
  std::vector<std::string> tables;
  for (const SnapshotRequest& request : queue.requests)
    if (request.is_required) tables.push_back(request.table);
  return tables;
}

// A recent transaction shows that the stream has no backlog, although the server never pauses. An older one may only
// show that the clocks differ.
inline void note_commit(std::int64_t commit_us, std::int64_t now_us, std::optional<std::int64_t>& current_ms) {
  const std::int64_t age_ms = now_us / 1000 - commit_us / 1000;
  if (std::abs(age_ms) < 3000)
    current_ms = std::max(current_ms, std::optional(monotonic_ms() - std::max<std::int64_t>(age_ms, 0)));
}

}  // namespace highwater::connect::capture
