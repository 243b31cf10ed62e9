// An allocator for large tables that are read in random order. With pages of 4 KiB nearly every access also waits for
// the translation of its address, which inside a virtual machine takes longer than the access itself. Large pages (2
// MiB on x86-64) are so few that the processor remembers their translations. Where the system has none, the table gets
// ordinary pages.
#pragma once

#include <sys/mman.h>

#include <cstddef>

#include "common/foundation/base/check.h"

namespace highwater {

template <class T>
struct LargePages {
  using value_type = T;

  LargePages() = default;
  template <class Other>
  explicit LargePages(const LargePages<Other>& /*other*/) {}

  T* allocate(std::size_t count) {
    const std::size_t bytes = count * sizeof(T);
    void* const memory = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    HW_CHECK(memory != MAP_FAILED);
    (void)::madvise(memory, bytes, MADV_HUGEPAGE);
    return static_cast<T*>(memory);
  }
  void deallocate(T* memory, std::size_t count) { ::munmap(memory, count * sizeof(T)); }

  bool operator==(const LargePages&) const = default;
};

}  // namespace highwater
