// How much a cache of a service may hold. A cache asks whenever it adds an entry, so it shrinks under memory pressure.
#pragma once

#include <algorithm>
#include <cstddef>

#include "common/foundation/base/reader_share.h"

namespace highwater {

// In the unit of `usual`, which is the capacity without pressure.
inline std::size_t cache_capacity(std::size_t usual) {
  const MemoryGauge& gauge = service_gauge();
  if (!gauge.has_reached(MemoryPressure::shrink_caches)) return usual;
  return std::min(usual, std::max<std::size_t>(usual / (gauge.has_reached(MemoryPressure::refuse_new) ? 16 : 4), 1));
}

}  // namespace highwater
