#include "common/io/linux/pages.h"

#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>
#include <vector>

namespace highwater::io {
namespace {

// cachestat(2) of Linux 6.5, which the C library here does not know yet.
constexpr long cachestat_number = 451;
struct CacheRange {
  std::uint64_t offset;
  std::uint64_t length;
};
struct CacheFacts {
  std::uint64_t cached;  // pages, as all others
  std::uint64_t dirty;
  std::uint64_t under_writeback;
  std::uint64_t evicted;
  std::uint64_t recently_evicted;
};

}  // namespace

std::optional<bool> has_all_pages(int fd, std::uint64_t offset, std::size_t length) {
  CacheRange range{offset, length};
  CacheFacts facts{};
  if (::syscall(cachestat_number, fd, &range, &facts, 0) != 0) return std::nullopt;
  return facts.cached >= pages_spanned(offset, length, static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE)));
}

bool is_readable_at_once(int fd, std::uint64_t offset) {
  std::uint8_t byte = 0;
  const iovec vector{&byte, 1};
  const ssize_t got = ::preadv2(fd, &vector, 1, static_cast<off_t>(offset), RWF_NOWAIT);
  return got == 1 || (got < 0 && errno == EOPNOTSUPP);
}

Cached resident_pages(int fd, std::uint64_t offset, std::size_t length) {
  const auto page_bytes = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  std::vector<unsigned char> pages(pages_spanned(offset, length, page_bytes));
  const std::size_t bytes = pages.size() * page_bytes;
  void* const mapping =
      ::mmap(nullptr, bytes, PROT_READ, MAP_SHARED, fd, static_cast<off_t>(offset - (offset % page_bytes)));
  if (mapping == MAP_FAILED) return Cached::unknown;
  const bool is_known = ::mincore(mapping, bytes, pages.data()) == 0;
  ::munmap(mapping, bytes);
  if (!is_known) return Cached::unknown;
  const auto resident = std::ranges::count_if(pages, [](unsigned char page) { return (page & 1U) != 0; });
  if (resident == 0) return Cached::none;
  return std::cmp_equal(resident, pages.size()) ? Cached::all : Cached::some;
}

}  // namespace highwater::io
