// Memory for the batches of a log that is written directly at a high rate. A direct write hands the disk one segment
// for each physically contiguous range, so a write from huge pages costs the kernel and the device less than one from
// 4 KiB pages: on a virtio disk, a third of the time.
#pragma once

#include <cstddef>

#include "common/foundation/base/slice.h"

namespace highwater::engine {

inline constexpr std::size_t large_block_bytes_min = std::size_t{64} << 10;
inline constexpr std::size_t large_block_bytes_max = std::size_t{2} << 20;  // one huge page

// Begins at a multiple of io::direct_unit. One of the largest size lies in a huge page if the system has one to give.
Slice allocate_large_block(std::size_t bytes);

}  // namespace highwater::engine
