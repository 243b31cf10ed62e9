// Memory for large direct writes. The kernel pins a huge page in one step and gives it to the disk as one piece, where
// ordinary pages would be hundreds.
#pragma once

#include <sys/mman.h>

#include <cstddef>
#include <cstdint>

#include "common/foundation/base/slice.h"

namespace highwater::io {

// At least `size` bytes, in whole huge pages if the system has any. Keep it for long, because the allocator inherits
// the advice.
inline Slice huge_slice(std::size_t size) {
  constexpr std::size_t page_bytes = std::size_t{2} << 20;
  const std::size_t bytes = (size + page_bytes - 1) / page_bytes * page_bytes;
  const Slice block = Slice::allocate(bytes + page_bytes - 1);
  const std::size_t beyond = reinterpret_cast<std::uintptr_t>(block.data()) % page_bytes;
  Slice pages = block.part(beyond == 0 ? 0 : page_bytes - beyond, bytes);
  // Ordinary pages of an earlier allocation would stay as they are.
  (void)::madvise(pages.writable().data(), bytes, MADV_DONTNEED);
  (void)::madvise(pages.writable().data(), bytes, MADV_HUGEPAGE);
  return pages;
}

}  // namespace highwater::io
