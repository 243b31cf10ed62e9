// A run is the answer to a large read of a segment, found and checked on a reader thread: a place in the file, whose
// pages the check has brought into the cache (docs/dev/decisions/0004). It ends before the first fault, and says
// nothing about it.
#pragma once

#include <cstdint>

#include "broker/engine/log/storage/commit/tail.h"
#include "broker/engine/log/storage/segments/batch_rules.h"
#include "common/io/readable_file_handle.h"

namespace highwater::engine {

struct RunRequest {
  std::uint64_t position = 0;  // of a batch that is not behind the one with `limits.from`
  std::uint64_t end = 0;       // of the written bytes
  ReadLimits limits;
  BatchRules rules;
};

struct CheckedRun {
  std::uint64_t position = 0;
  Offset first_offset = no_offset;  // no checksum covers it
  SoundPrefix batches;
};

CheckedRun check_run(const io::ReadableFileHandle& file, const RunRequest& request);

}  // namespace highwater::engine
