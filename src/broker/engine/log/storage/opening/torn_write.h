// Tells damage from a write that a crash interrupted. Pure. An interrupted append leaves a file that ends within a
// batch, or sectors that were never written and read as zeros. A batch that was written whole and is invalid now is
// damage. The test for zeroed sectors is that of etcd's write-ahead log.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/ids.h"

namespace highwater::engine {

// The rest of a segment file, from its first invalid batch on.
struct InvalidRest {
  // More is not examined: an invalid batch that is larger counts as torn.
  static constexpr std::size_t bytes_max = std::size_t{16} << 20;

  ByteView bytes;
  std::uint64_t position = 0;  // in the file
  Offset next_offset = 0;      // after the last valid batch
};

// Whether the bytes begin like a batch at or above `next_offset`.
bool looks_like_header(ByteView bytes, Offset next_offset);

// False if the bytes show that the batch was once whole. Junk with no valid batch in it counts as torn.
bool may_be_torn_write(const InvalidRest& rest);

}  // namespace highwater::engine
