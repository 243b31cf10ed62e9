// Converts between Batch and the StateBatch structures of requests, responses and records, which have equal fields.
#pragma once

#include <vector>

#include "broker/machines/share_state/operations.h"

namespace highwater::share_state {

template <class StateBatch>
std::vector<Batch> from_wire(const std::vector<StateBatch>& encoded) {
  std::vector<Batch> batches;
  batches.reserve(encoded.size());
  for (const StateBatch& one : encoded)
    batches.push_back({one.first_offset, one.last_offset, one.delivery_state, one.delivery_count});
  return batches;
}

template <class StateBatch>
void to_wire(const std::vector<Batch>& batches, std::vector<StateBatch>& encoded) {
  encoded.reserve(batches.size());
  for (const Batch& one : batches) encoded.push_back({one.first, one.last, one.state, one.delivery_count});
}

}  // namespace highwater::share_state
