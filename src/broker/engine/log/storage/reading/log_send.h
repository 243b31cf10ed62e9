// The limits of zero-copy sends (log_send.cc).
#pragma once

#include <cstddef>

#include "broker/engine/log/storage/segments/segment.h"

namespace highwater::engine {

// Below this a system call of its own and the copy of a descriptor cost more than copying the bytes.
inline constexpr std::size_t sent_from_file_min = std::size_t{64} << 10;

// Whether the cached pages of the segment are still those that this process wrote, so that they need no check.
bool has_own_pages(const Segment& segment, WallTime now);

}  // namespace highwater::engine
