#include "broker/machines/log/producers.h"

namespace highwater::log {

void ProducerEntry::enter_epoch(std::int16_t next) {
  if (next == epoch) return;
  epoch = next;
  batches_.clear();
}

void ProducerEntry::remember(const CachedBatch& batch) {
  if (batches_.size() == cached_batches_max) batches_.erase(batches_.begin());
  if (has_batches()) batches_.reserve(cached_batches_max);
  batches_.push_back(batch);
}

std::optional<CachedBatch> ProducerEntry::find(std::int32_t first_sequence, std::int32_t last_sequence) const {
  for (const CachedBatch& known : batches_)
    if (known.last_sequence == last_sequence && known.first_sequence() == first_sequence) return known;
  return std::nullopt;
}

}  // namespace highwater::log
