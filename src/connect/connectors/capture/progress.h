// What both sources need for CaptureTask::progress().
#pragma once

#include <cstdint>
#include <cstdlib>
#include <string>
#include <vector>

#include "connect/connectors/capture/signals.h"

namespace highwater::connect::capture {

// A read that a signal has asked for only repeats rows that consumers have.
inline std::vector<std::string> tables_without_rows(const SnapshotQueue& queue) {
  std::vector<std::string> tables;
  for (const SnapshotRequest& request : queue.requests)
    if (request.is_required) tables.push_back(request.table);
  return tables;
}

// Whether a transaction shows that the stream has no backlog, although the server never pauses.
inline bool is_recent_commit(std::int64_t commit_us, std::int64_t now_us) {
  return std::abs(now_us / 1000 - commit_us / 1000) < 3000;
}

}  // namespace highwater::connect::capture
