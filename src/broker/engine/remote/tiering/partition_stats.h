// What monitoring reads about tiered storage on one core. Counters begin at 0 with the process.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/foundation/base/time.h"

namespace highwater::engine {

// Of one replica of a tiered topic. The lags are 0 on a follower, and are updated once per task interval and after each
// upload or deletion.
struct TieredPartitionStats {
  bool is_loaded = false;
  bool leads = false;
  std::uint64_t remote_bytes = 0;  // of the finished segments, as local files
  std::uint64_t remote_segments = 0;
  std::uint64_t copy_lag_bytes = 0;  // closed segments that are not uploaded; 0 while the first waits for its copy lag
  std::uint64_t copy_lag_segments = 0;
  std::uint64_t delete_lag_bytes = 0;  // segments that are due and not deleted
  std::uint64_t delete_lag_segments = 0;
  std::uint64_t copy_bytes = 0;
  std::uint64_t copy_requests = 0;
  std::uint64_t copy_errors = 0;
  std::uint64_t delete_requests = 0;
  std::uint64_t delete_errors = 0;
  // The leader has found offsets between the log start and the local start that no remote segment holds.
  bool has_gap = false;
  // By the last listing.
  std::uint64_t missing_segments = 0;  // that the log needs and that lack an object
  std::uint64_t foreign_segments = 0;  // complete, and never recorded; 0 on a follower
  bool sees_no_segment = false;
  bool keeps_segments = false;           // local retention waits, because their copies were not seen
  std::optional<Instant> failing_since;  // no attempt has succeeded since then
  std::string last_error;                // empty unless failing
};

struct TieringCounters {
  // Of all partitions, also those that have left.
  std::uint64_t copy_bytes = 0;
  std::uint64_t copy_requests = 0;
  std::uint64_t copy_errors = 0;
  std::uint64_t delete_requests = 0;
  std::uint64_t delete_errors = 0;

  std::uint64_t metadata_errors = 0;     // failed reads and writes of __remote_log_metadata, and unreadable records
  std::uint64_t metadata_losses = 0;     // one of its partitions was truncated or recreated
  std::uint64_t restored_segments = 0;   // whose records were written again after that
  std::uint64_t collected_segments = 0;  // of deleted topics
  std::uint64_t replaced_segments = 0;   // found incomplete while their records were local
  std::uint64_t second_writers = 0;      // times that a partition or the store was found to have one
  std::uint64_t audits = 0;
  std::uint64_t copy_throttle_ms = 0;

  // Present values.
  std::uint64_t missing_markers = 0;  // 0 or 1
  std::uint64_t foreign_claims = 0;
  std::uint64_t kept_folders = 0;   // of reassigned replicas
  std::uint64_t failing_saves = 0;  // partitions whose settings or group offsets were not saved
};

}  // namespace highwater::engine
