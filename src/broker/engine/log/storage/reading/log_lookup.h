// Timestamps in a log: lookups for ListOffsets, and the ages of segments for retention and compaction. It corrects what
// a segment's time index says, and changes nothing else.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/engine/log/storage/reading/log_read.h"

namespace highwater::engine {

class TimeLookup {
 public:
  TimeLookup(const LogState& state, LogReader& reader) : state_(state), reader_(reader) {}

  struct Found {
    std::int64_t timestamp = -1;
    Offset offset = no_offset;
    Epoch leader_epoch = no_epoch;
  };
  io::Task<Result<std::optional<Found>, StoreError>> find_by_time(std::int64_t timestamp, Offset upper);
  io::Task<Result<std::optional<Found>, StoreError>> find_largest_time();

  // Milliseconds as retention counts them.
  io::Task<io::IoResult<std::int64_t>> newest_in(Segment& segment);
  io::Task<std::int64_t> first_in(Segment& segment);
  io::Task<io::IoResult<WallTime>> modified_at(Segment& segment);
  // After a truncation.
  io::Task<io::IoStatus> refresh_largest(Segment& segment);

 private:
  // The first record that meets all three.
  struct Wanted {
    std::int64_t timestamp;  // or later
    Offset from;
    Offset upper;  // below it
  };
  io::Task<Result<std::optional<Found>, StoreError>> find_in(Segment& segment, Offset near, Wanted wanted);
  io::Task<Result<void, StoreError>> check_times(Segment& segment);
  io::Task<Result<TimestampOffset, StoreError>> count_largest(Segment& segment, bool& index_fits);
  io::Task<Result<std::optional<Found>, StoreError>> look_for_time(std::int64_t timestamp, Offset upper);
  io::Task<Result<std::optional<Found>, StoreError>> look_for_largest_time();
  io::Task<io::IoResult<TimestampOffset>> largest_from(Segment& segment, Offset from);

  const LogState& state_;
  LogReader& reader_;
};

}  // namespace highwater::engine
