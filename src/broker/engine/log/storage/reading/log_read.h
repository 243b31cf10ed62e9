// Reads a log: from the tail if that reaches back far enough, else from the segment that holds the offset. It loads and
// rebuilds the indexes that it needs. Zero-copy reads are in log_send.cc.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "broker/engine/log/storage/commit/tail.h"
#include "broker/engine/log/storage/log_state.h"

namespace highwater::engine {

class LogFailures;

class LogReader {
 public:
  LogReader(const LogState& state, LogFailures& failures) : state_(state), failures_(failures) {}

  std::optional<LogRead> try_read(const ReadLimits& limits);
  io::Task<Result<LogRead, StoreError>> read(ReadLimits limits);

  // The caller keeps the segment alive.
  io::Task<io::IoStatus> load_indexes(Segment& segment);
  io::Task<io::IoStatus> renew_indexes(Segment& segment);
  io::Task<io::IoStatus> rebuild_indexes(Segment& segment);
  struct BatchPlace {
    std::uint64_t position = 0;
    Slice header;  // empty: not read yet
  };
  io::Task<io::IoResult<BatchPlace>> look_up(Segment& segment, Offset from);
  io::Task<io::IoResult<Slice>> read_bytes(Segment& segment, std::uint64_t position, std::size_t length);

 private:
  io::Task<void> check_origin(Segment& segment, Slice offset_index, Slice time_index);
  io::Task<io::IoResult<bool>> is_indexed_batch(Segment& segment, OffsetPosition entry, Slice header);
  io::Task<io::IoResult<std::uint64_t>> skip_large_batches(Segment& segment, BatchPlace place, Offset from);
  std::unexpected<io::IoError> damaged(Segment& segment, Offset from);
  io::IoResult<LogRead> ends_too_early(Segment& segment, LogRead nothing);
  io::Task<io::IoResult<LogRead>> read_segment(Segment& segment, ReadLimits limits);
  io::Task<io::IoResult<LogRead>> point_into_file(Segment& segment, ReadLimits limits);
  io::Task<io::IoResult<std::optional<std::uint64_t>>> find_first(Segment& segment, std::uint64_t position,
                                                                  Offset from);
  OffsetPosition end_of_read(const Segment& segment, std::uint64_t position, const ReadLimits& limits) const;
  io::Task<io::IoResult<Slice>> read_window(Segment& segment, std::uint64_t position, std::size_t length,
                                            ReadLimits limits);

  const LogState& state_;
  LogFailures& failures_;
};

}  // namespace highwater::engine
