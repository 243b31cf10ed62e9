// How long a fetch waits for more records.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "broker/engine/replication/partition/outcomes.h"

namespace highwater::engine {

// How long a follower's fetch waits for records before a new high watermark alone completes it (docs/decisions/0008).
inline constexpr Duration watermark_delay = Duration::from_ms(50);

// `bytes` count towards min_bytes. A follower's offset update completes the fetch at `update_due`. A result in the past
// means that the fetch is complete.
inline Instant waits_until(const std::vector<ReadOutcome>& outcomes, std::size_t bytes, const ReadOptions& options,
                           Instant update_due = {}) {
  Instant until = bytes >= options.min_bytes ? Instant{} : options.deadline;
  for (const ReadOutcome& outcome : outcomes) {
    if (!outcome.must_tell()) continue;
    if (!outcome.has_offset_update) return {};
    until = std::min(until, update_due);
  }
  const bool is_all_remote = !outcomes.empty() && std::ranges::all_of(outcomes, &ReadOutcome::awaits_remote);
  return is_all_remote ? std::max(until, options.remote_deadline) : until;
}

// Not null if the first partition with records has got none for lack of memory. Later ones may be left out (KIP-74).
inline const ReadOutcome* lacking_memory(const std::vector<ReadOutcome>& outcomes) {
  const auto first =
      std::ranges::find_if(outcomes, [](const ReadOutcome& one) { return one.needs_bytes != 0 || one.size() != 0; });
  return first != outcomes.end() && first->needs_bytes != 0 ? &*first : nullptr;
}

inline std::size_t size_of_all(const std::vector<ReadOutcome>& outcomes) {
  std::size_t sum = 0;
  for (const ReadOutcome& outcome : outcomes) sum += outcome.size();
  return sum;
}

}  // namespace highwater::engine
