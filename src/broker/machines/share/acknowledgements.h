// What a share consumer reports about delivered records, and the checks that need no state.
// Kafka: ShareAcknowledgementBatch, KafkaApis.validateAcknowledgementBatches.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "common/foundation/base/ids.h"

namespace highwater::share {

// Numbers as on the wire.
enum class AckType : std::int8_t { gap = 0, accept = 1, release = 2, reject = 3, renew = 4 };

struct AckBatch {
  Offset first = 0;
  Offset last = 0;                 // inclusive
  std::vector<std::int8_t> types;  // one for the whole batch, or one per offset
};

// Whether the batches ascend and have the right number of types, none above `highest`.
bool is_well_formed(std::span<const AckBatch> batches, AckType highest);

}  // namespace highwater::share
