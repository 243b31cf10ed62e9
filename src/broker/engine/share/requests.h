// Parameters and results of share fetches and acknowledgements. Plain values that may cross cores.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "broker/machines/share/sessions.h"
#include "broker/machines/share/share_partition.h"
#include "common/foundation/base/slice.h"

namespace highwater::engine {

struct ShareCaller {
  share::MemberHandle member;
  share::GroupSettings settings;
};

struct ShareError {
  api::ErrorCode code = api::ErrorCode::none;
  std::string message = {};
};

struct ShareAcks {
  TopicPartition partition;
  std::vector<share::AckBatch> batches;  // well-formed
};

struct ShareFetchOutcome {
  api::ErrorCode error = api::ErrorCode::none;
  std::vector<share::Acquired> acquired = {};
  std::vector<Slice> records = {};  // the whole batches that hold them
  std::size_t bytes = 0;
  Offset next_offset = no_offset;  // where the fetch began; no_offset while loading and at the in-flight limit
  bool awaits_load = false;
  std::size_t needs_bytes = 0;  // the first batch of the response would exceed ShareBudget::memory_bytes
};

// What the partitions of one fetch may still add to its response.
struct ShareBudget {
  share::AcquireLimits limits;
  std::size_t max_bytes = 0;
  bool is_untouched = true;             // the first batch of a response may exceed max_bytes (KIP-74)
  std::size_t memory_bytes = SIZE_MAX;  // as in ReadOptions

  void spend(const ShareFetchOutcome& outcome) {
    for (const share::Acquired& range : outcome.acquired) limits.max_records -= range.last - range.first + 1;
    max_bytes -= outcome.bytes < max_bytes ? outcome.bytes : max_bytes;
    if (outcome.needs_bytes != 0) max_bytes = 0;  // smaller batches must not keep overtaking it
    is_untouched = is_untouched && outcome.acquired.empty();
  }
  bool is_spent() const { return limits.max_records <= 0 || max_bytes == 0; }
};

}  // namespace highwater::engine
