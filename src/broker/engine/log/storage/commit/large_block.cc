#include "broker/engine/log/storage/commit/large_block.h"

#include <sys/mman.h>

#include <cstddef>
#include <cstdint>

#include "common/foundation/base/slice.h"
#include "common/io/file.h"

namespace highwater::engine {

Slice allocate_large_block(std::size_t bytes) {
  if (bytes != large_block_bytes_max) return io::aligned_slice(bytes);
  // What lies outside the aligned part is never touched, so it takes only address space.
  const Slice range = Slice::allocate(2 * bytes);
  const std::size_t beyond = reinterpret_cast<std::uintptr_t>(range.data()) % bytes;
  Slice block = range.part(bytes - beyond, bytes);
  // The advice holds only for this page fault. The allocator reuses the range for small objects, and each of them would
  // keep a huge page resident.
  std::uint8_t* const page = block.writable().data();
  (void)::madvise(page, bytes, MADV_HUGEPAGE);
  *page = 0;
  (void)::madvise(page, bytes, MADV_NOHUGEPAGE);
  return block;
}

}  // namespace highwater::engine
