// What a task that writes an ordered repartition topic tells the readers about its event time: a header on each record,
// and watermarks in all partitions (docs/formats/streams.md). Pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "streams/state/encoding.h"

namespace highwater::streams {

inline constexpr std::string_view time_header = "hw.t";

// The value of that header. The last three fields are for watermarks.
struct WriterTime {
  std::int32_t writer = 0;  // the partition of the task
  std::int64_t time = -1;   // of the input record that it processes, or will process next
  bool is_watermark = false;
  bool is_behind = false;       // it has unread input, so readers wait for it
  std::int32_t generation = 0;  // of the group

  using Buffer = std::array<char, 17>;
  std::string_view encode(Buffer& buffer) const;
  // From the last header.
  static std::optional<WriterTime> of(const kafka::Received& record);
};

// Decides when a task writes a watermark. A task that keeps up with its input writes none after the first ones.
class WatermarkSchedule {
 public:
  struct Options {
    std::int32_t writer = 0;
    std::int32_t generation = 0;
    std::int64_t interval_ms = 0;
    std::int64_t max_idle_ms = 0;  // a task counts as behind for this long after its last record
  };
  struct Progress {
    std::int64_t time = -1;
    std::int64_t offsets = 0;  // changes when the task has read something
    bool has_input = false;
    bool has_backlog = false;  // implies has_input
  };

  WatermarkSchedule(Options options, std::int64_t now) : options_(options), input_at_(now) {}

  // Call it before and after the task processes records.
  std::optional<WriterTime> next(const Progress& progress, std::int64_t now);
  // When next() must be called again, even if nothing happens.
  std::optional<std::int64_t> due() const { return due_; }

 private:
  Options options_;
  bool is_behind_ = true;  // as the readers assume until the first watermark
  std::optional<Progress> sent_;
  std::int64_t sent_at_ = 0;
  std::int64_t input_at_;
  std::optional<std::int64_t> due_;
};

}  // namespace highwater::streams
