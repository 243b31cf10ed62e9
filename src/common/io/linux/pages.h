// The page cache counts in the system's pages: 4, 16 or 64 KiB on arm64.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/io/file.h"

namespace highwater::io {

// The number of pages that a non-empty byte range touches.
constexpr std::uint64_t pages_spanned(std::uint64_t offset, std::uint64_t length, std::uint64_t page_bytes) {
  return (offset + length - 1) / page_bytes - offset / page_bytes + 1;
}

// By mincore(2): pages that are being read do not count.
Cached resident_pages(int fd, std::uint64_t offset, std::size_t length);

}  // namespace highwater::io
