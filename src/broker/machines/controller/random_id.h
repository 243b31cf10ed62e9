// Ids of new topics and ACLs.
#pragma once

#include <cstdint>

#include "common/foundation/base/random.h"
#include "common/foundation/base/uuid.h"

namespace highwater::controller {

// A random id of version 4 that Kafka would take: not reserved, not beginning with '-' as text, which tools would take
// for an option (Uuid.randomUuid).
inline Uuid random_id(Random& random) {
  while (true) {
    std::uint64_t high = random.next();
    std::uint64_t low = random.next();
    high = (high & ~0xF000ull) | 0x4000ull;
    low = (low & ~(3ull << 62)) | (2ull << 62);
    const Uuid id = Uuid::from_halves(high, low);
    if (!id.to_text().starts_with('-')) return id;
  }
}

}  // namespace highwater::controller
