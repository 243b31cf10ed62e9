// Checks the batches of a mirror append (docs/dev/formats/wire.md#mirror-appends). Like a follower, it reads only
// headers and checksums: the source's leader has validated the records.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/ids.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/records/batch_view.h"

namespace highwater::log {

// Of one append. Every 2^31 offsets begin a segment.
inline constexpr Offset mirror_offsets_max = Offset{1} << 40;

struct MirrorRefusal {
  api::ErrorCode error;
  std::string message;
};

struct MirrorTarget {
  Offset log_end = 0;
  std::int64_t segment_bytes = INT32_MAX;  // Apache's followers refuse a larger batch
};

// Nothing if all of `batches` may be appended as they are.
std::optional<MirrorRefusal> check_mirror_batches(ByteView batches, MirrorTarget target);

// A mirror writes such a batch for offsets without records at its source. Those of `accept-loss` have no leader epoch.
inline bool is_mirrored_gap(records::BatchView batch) {
  return batch.record_count() == 0 && batch.max_timestamp() == records::no_timestamp && !batch.has_producer_id() &&
         batch.leader_epoch() != no_epoch;
}

}  // namespace highwater::log
