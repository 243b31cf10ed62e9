// How long a fetch waits for more records.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "engine/replication/partition/outcomes.h"

namespace highwater::engine {

// `bytes` count towards min_bytes. A result in the past means that the fetch is complete.
inline Instant waits_until(const std::vector<ReadOutcome>& outcomes, std::size_t bytes, const ReadOptions& options) {
  if (std::ranges::any_of(outcomes, &ReadOutcome::must_tell)) return {};
  const Instant until = bytes >= options.min_bytes ? Instant{} : options.deadline;
  const bool is_all_remote = !outcomes.empty() && std::ranges::all_of(outcomes, &ReadOutcome::awaits_remote);
  return is_all_remote ? std::max(until, options.remote_deadline) : until;
}

}  // namespace highwater::engine
