// A time index that ends long before its segment may be cut short, and only the batches can show that it is not. A
// clean stop therefore notes where such an index ends, which saves the next start from reading them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/engine/log/storage/segments/segment.h"

namespace highwater::engine {

// The suffix makes every program that loads the log remove the file.
inline constexpr std::string_view time_index_note_name = "time-index-end.deleted";

inline bool needs_time_index_note(const Segment& segment) {
  constexpr std::uint64_t unnoted_bytes_max = std::uint64_t{256} << 10;
  const std::uint64_t indexed = segment.offsets.lookup(segment.times.last().offset).position;
  return segment.offsets.last().position > indexed + unnoted_bytes_max;
}

inline std::string time_index_note_text(const Segment& segment) {
  const TimestampOffset last = segment.times.last();
  return std::to_string(segment.base) + " " + std::to_string(segment.written) + " " + std::to_string(last.timestamp) +
         " " + std::to_string(last.offset) + "\n";
}

}  // namespace highwater::engine
