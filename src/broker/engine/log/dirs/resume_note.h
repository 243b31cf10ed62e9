// Says that a log may be older than another copy of its partition. The directory's manifest holds it until the replica
// has led or caught up (docs/dev/formats/log.md#resume-notes).
#pragma once

#include "common/foundation/base/ids.h"

namespace highwater::engine {

struct ResumeNote {
  Offset next_offset = 0;             // no new record gets a lower one
  bool is_metadata_restored = false;  // together with the log, so the topic's settings may be outdated too

  bool operator==(const ResumeNote&) const = default;
};

}  // namespace highwater::engine
