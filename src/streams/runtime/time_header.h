// The last header of a record in an ordered repartition topic (docs/dev/formats/streams.md). Pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "streams/state/encoding.h"

namespace highwater::streams {

inline constexpr std::string_view time_header = "hw.t";

struct WriterTime {
  std::int32_t writer = 0;    // the partition of the task
  std::int64_t time = -1;     // the record's order time
  bool is_watermark = false;  // a record without data, which only earlier releases write

  using Buffer = std::array<char, 12>;
  std::string_view encode(Buffer& buffer) const;
  static std::optional<WriterTime> of(const kafka::Received& record);
};

}  // namespace highwater::streams
