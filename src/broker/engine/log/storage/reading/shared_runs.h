// The runs (checked_run.h) of one segment that are being checked, or were a moment ago. Readers that are close to each
// other share them, and a reader that comes back within that moment has its next run checked ahead.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "broker/engine/log/storage/reading/checked_run.h"
#include "common/io/task.h"

namespace highwater::engine {

struct LogState;
class Segment;

class SharedRuns {
 public:
  // The run has no bytes if the caller must read and check them itself. Otherwise it holds while the log's version
  // stays the same. The caller keeps the segment and its file open; the indexes must be loaded.
  io::Task<CheckedRun> take(const LogState& state, const Segment& segment, ReadLimits limits, BatchRules rules);

 private:
  struct Entry;

  std::shared_ptr<Entry> find(const ReadLimits& limits) const;
  std::shared_ptr<Entry> start(const LogState& state, const Segment& segment, RunRequest request);

  std::vector<std::shared_ptr<Entry>> entries_;  // oldest first
};

}  // namespace highwater::engine
