// Makes a log with damaged or missing batches usable again, by giving up their records. The log must be closed. Each
// lost range becomes an empty batch, as compaction leaves one, so that the records behind it keep their offsets and no
// gap remains. Damage at the end of the log is cut off. Lost transaction markers are written again if their outcome is
// known (lost_markers.h). A changed segment is kept as `N.log.<time>.damaged`.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/engine/log/storage/segments/segment_extents.h"
#include "broker/engine/log/storage/segments/segment_source.h"
#include "broker/recovery/integrity/lost_markers.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"
#include "common/io/task.h"

namespace highwater::engine {

struct AcceptedLoss {
  struct Range {
    std::string segment;  // the path
    std::string kept_as;
    Offset first = 0;
    Offset past = 0;  // no_offset: the log now ends at `first`
    // The bytes of the former segment that take their place, and its size.
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
    std::uint64_t segment_bytes = 0;
  };
  std::vector<Range> lost;
  // Open at a lost range, with an unknown outcome: the producer's next marker decides.
  std::vector<LostMarkers::Transaction> undecided;
  std::vector<Offset> bases;       // of the segments
  Offset end = 0;                  // of the log; 0 without segments
  bool has_confirmed_end = false;  // by an empty segment there, because the last batch follows a gap
};

struct DamagedLog {
  std::string folder;
  bool is_compacted = false;  // then a gap is no loss, unless `extents` show one
  bool was_refused = false;   // by the last start
  bool is_dry_run = false;    // no file is changed, and `kept_as` stays empty
  SegmentExtents::Entries extents = {};
  io::Host* host = nullptr;  // for hard links
  // For a dry run on a backup's folder, by name: only these files count, and segments have these sizes.
  std::map<std::string, std::uint64_t> only_files = {};
  // For a dry run, by name: the segments that a refill would write.
  std::map<std::string, std::vector<SegmentPart>> rewritten = {};
};

// An error names the file.
io::Task<Result<AcceptedLoss>> accept_loss(io::Reactor& reactor, DamagedLog log);

}  // namespace highwater::engine
