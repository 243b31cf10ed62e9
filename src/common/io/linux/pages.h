// The page cache counts in the system's pages: 4, 16 or 64 KiB on arm64.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/io/file.h"

namespace highwater::io {

// The number of pages that a non-empty byte range touches.
constexpr std::uint64_t pages_spanned(std::uint64_t offset, std::uint64_t length, std::uint64_t page_bytes) {
  return (offset + length - 1) / page_bytes - offset / page_bytes + 1;
}

// By cachestat(2), which is cheaper, but counts pages that are being read. Nothing where the kernel lacks it.
std::optional<bool> has_all_pages(int fd, std::uint64_t offset, std::size_t length);
// False if a read of that byte would wait: its page is still being read, or on XFS a write holds the file's lock.
bool is_readable_at_once(int fd, std::uint64_t offset);
// By mincore(2): pages that are being read do not count.
Cached resident_pages(int fd, std::uint64_t offset, std::size_t length);

}  // namespace highwater::io
