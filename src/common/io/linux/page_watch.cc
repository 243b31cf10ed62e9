#include "common/io/linux/page_watch.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>
#include <vector>

#include "common/io/linux/pages.h"

namespace highwater::io {

namespace {

std::size_t system_page_bytes() { return static_cast<std::size_t>(::sysconf(_SC_PAGESIZE)); }

// The whole pages of a range; empty after an error.
std::span<std::uint8_t> map_pages(int fd, std::uint64_t offset, std::size_t length) {
  const std::size_t page = system_page_bytes();
  const std::size_t bytes = pages_spanned(offset, length, page) * page;
  void* const at = ::mmap(nullptr, bytes, PROT_READ, MAP_SHARED, fd, static_cast<off_t>(offset - (offset % page)));
  if (at == MAP_FAILED) return {};
  return {static_cast<std::uint8_t*>(at), bytes};
}

Cached residency_of(std::span<std::uint8_t> mapping) {
  std::vector<unsigned char> pages(mapping.size() / system_page_bytes());
  if (::mincore(mapping.data(), mapping.size(), pages.data()) != 0) return Cached::unknown;
  const auto resident = std::ranges::count_if(pages, [](unsigned char page) { return (page & 1U) != 0; });
  if (resident == 0) return Cached::none;
  return std::cmp_equal(resident, pages.size()) ? Cached::all : Cached::some;
}

}  // namespace

Cached resident_pages(int fd, std::uint64_t offset, std::size_t length) {
  const std::span<std::uint8_t> mapping = map_pages(fd, offset, length);
  if (mapping.empty()) return Cached::unknown;
  const Cached resident = residency_of(mapping);
  ::munmap(mapping.data(), mapping.size());
  return resident;
}

bool PageTable::is_readable() {
  if (!fd_.valid()) fd_ = Descriptor(::open("/proc/self/pagemap", O_RDONLY | O_CLOEXEC));
  return fd_.valid();
}

// One 64-bit entry per page, whose highest bit says "present" (proc_pid_pagemap(5)).
bool PageTable::maps_all(const std::uint8_t* first, std::size_t length) {
  constexpr std::uint64_t present = std::uint64_t{1} << 63U;
  const auto address = reinterpret_cast<std::uintptr_t>(first);
  std::uint64_t page = address / system_page_bytes();
  const std::uint64_t past = page + pages_spanned(address, length, system_page_bytes());
  std::array<std::uint64_t, 512> buffer{};
  while (page < past) {
    const std::span<std::uint64_t> entries(buffer.data(), std::min<std::uint64_t>(buffer.size(), past - page));
    const ssize_t got =
        ::pread(fd_.get(), entries.data(), entries.size_bytes(), static_cast<off_t>(page * sizeof(std::uint64_t)));
    if (std::cmp_not_equal(got, entries.size_bytes())) return false;
    if (!std::ranges::all_of(entries, [](std::uint64_t entry) { return (entry & present) != 0; })) return false;
    page += entries.size();
  }
  return true;
}

FileChanges::Stamp FileChanges::stamp_of(int fd) {
  struct stat facts{};
  if (::fstat(fd, &facts) != 0) return {};
  return {facts.st_ctim.tv_sec, facts.st_ctim.tv_nsec, facts.st_size};
}

// During an own write the stamp says nothing.
std::uint64_t FileChanges::count(int fd) {
  if (own_writes_ != 0) return count_;
  const Stamp now = stamp_of(fd);
  if (std::exchange(stamp_, now) != now || now.size < 0) ++count_;
  return count_;
}

FileChanges::OwnWrite::OwnWrite(std::shared_ptr<FileChanges> changes, int fd, std::uint64_t offset)
    : changes_(std::move(changes)), fd_(fd) {
  changes_->count(fd);
  if (std::cmp_less(offset, changes_->stamp_.size)) changes_->add();
  ++changes_->own_writes_;
}

FileChanges::OwnWrite::~OwnWrite() {
  if (--changes_->own_writes_ == 0) changes_->stamp_ = stamp_of(fd_);
}

// The kernel maps the neighbours of a page along with it, but only within one mapping, and it merges only adjacent
// mappings with equal flags. MADV_RANDOM comes last, so no later watch can fill this one's page table again. It also
// keeps the mapping from counting as a use of its pages.
std::unique_ptr<LinuxPageWatch> LinuxPageWatch::begin_on(int fd, std::shared_ptr<FileChanges> changes,
                                                         std::uint64_t offset, std::size_t length) {
  const std::span<std::uint8_t> mapping = map_pages(fd, offset, length);
  if (mapping.empty()) return nullptr;
  std::unique_ptr<LinuxPageWatch> watch(new LinuxPageWatch(offset, length));
  watch->mapping_ = mapping.data();
  watch->mapped_bytes_ = mapping.size();
  watch->count_ = changes->count(fd);
  watch->changes_ = std::move(changes);
  const bool is_mapped = residency_of(mapping) == Cached::all &&
                         ::madvise(mapping.data(), mapping.size(), MADV_POPULATE_READ) == 0 &&
                         ::madvise(mapping.data(), mapping.size(), MADV_RANDOM) == 0;
  return is_mapped ? std::move(watch) : nullptr;
}

LinuxPageWatch::~LinuxPageWatch() { ::munmap(mapping_, mapped_bytes_); }

bool LinuxPageWatch::has_same_pages(PageTable& table, std::uint64_t first, std::uint64_t past) const {
  first = std::max(first, begin);
  past = std::min(past, end);
  return first >= past || table.maps_all(mapping_ + (begin % system_page_bytes()) + (first - begin), past - first);
}

}  // namespace highwater::io
