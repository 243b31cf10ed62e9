#include "broker/machines/share/acknowledgements.h"

#include <algorithm>

namespace highwater::share {

bool is_well_formed(std::span<const AckBatch> batches, AckType highest) {
  const auto is_known = [highest](std::int8_t type) { return type >= 0 && type <= static_cast<std::int8_t>(highest); };
  Offset previous = -1;
  for (const AckBatch& batch : batches) {
    // As in Kafka, a batch may begin at the last offset of the previous one. The share partition rejects that.
    if (batch.first > batch.last || batch.first < previous || batch.types.empty()) return false;
    const std::uint64_t span = static_cast<std::uint64_t>(batch.last) - static_cast<std::uint64_t>(batch.first);
    if (batch.types.size() > 1 && span != batch.types.size() - 1) return false;
    if (!std::ranges::all_of(batch.types, is_known)) return false;
    previous = batch.last;
  }
  return true;
}

}  // namespace highwater::share
