// Notices a `.log` file that is not the one for which the files beside it were written, as when somebody has copied the
// equally named file of another partition. Its batches are sound, so only those files can tell.
#pragma once

#include <string>

#include "broker/engine/log/storage/segments/segment.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

struct SegmentWitnesses {
  std::string directory;
  Slice offset_index;  // the content of the files; may be empty or damaged
  Slice time_index;
  bool is_compacted = false;
};

// True if its batches contradict the time index and the producer snapshot at its end at least twice; once may be damage
// to the index. Reads two batches, and the whole file only if the time index does not fit them. False after an error.
io::Task<bool> is_foreign_segment(io::Reactor& reactor, OpenFiles& files, Segment& segment, SegmentWitnesses witnesses);

// With the remedies.
std::string foreign_segment_text(const Segment& segment);

}  // namespace highwater::engine
