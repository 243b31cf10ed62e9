// What a clean stop notes about one log in the manifest of its directory, so that the next start need not open it.
#pragma once

#include <cstdint>

#include "common/foundation/base/ids.h"

namespace highwater::engine {

struct ClosedLog {
  Offset last_segment = 0;  // its base offset
  std::uint64_t last_segment_bytes = 0;
  std::uint64_t bytes = 0;        // of all segments
  Offset stable_end = no_offset;  // the log end, if it was also the high watermark and no transaction was open

  bool operator==(const ClosedLog&) const = default;
};

}  // namespace highwater::engine
