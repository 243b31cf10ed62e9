#include "broker/machines/log/producer_entry.h"

#include <algorithm>

namespace highwater::log {

void ProducerEntry::enter_epoch(std::int16_t next) {
  if (next == epoch) return;
  epoch = next;
  count_ = 0;
}

void ProducerEntry::remember(const CachedBatch& batch) {
  if (count_ == cached_batches_max) {
    std::shift_left(batches_.begin(), batches_.end(), 1);
    --count_;
  }
  batches_[count_++] = batch;
}

std::optional<CachedBatch> ProducerEntry::find(std::int32_t first_sequence, std::int32_t last_sequence) const {
  for (const CachedBatch& known : batches())
    if (known.last_sequence == last_sequence && known.first_sequence() == first_sequence) return known;
  return std::nullopt;
}

}  // namespace highwater::log
