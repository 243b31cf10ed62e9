#include "common/io/linux/pages.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace highwater::io {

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
