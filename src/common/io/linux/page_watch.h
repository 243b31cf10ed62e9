// Tells whether the cached pages of a file are still those that were there earlier. The kernel has no call for that: a
// page that was evicted and read again looks like the old one. But eviction removes a page from every page table, and
// only an access puts it back. So a watch maps its range, fills the page table once, and never touches the mapping.
// While /proc/self/pagemap shows an entry, the page is the same. Other programs' writes show in the file's change time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "common/io/file.h"
#include "common/io/linux/descriptor.h"

namespace highwater::io {

// By mincore(2): pages that are being read do not count.
Cached resident_pages(int fd, std::uint64_t offset, std::size_t length);

// Reads the process's page table. One per core.
class PageTable {
 public:
  bool is_readable();
  bool maps_all(const std::uint8_t* first, std::size_t length);

 private:
  Descriptor fd_;
};

// Counts the changes of an open file other than appends through it.
class FileChanges {
 public:
  // A write through this file, from before its first system call until after its last.
  class OwnWrite {
   public:
    OwnWrite(std::shared_ptr<FileChanges> changes, int fd, std::uint64_t offset);
    ~OwnWrite();
    OwnWrite(const OwnWrite&) = delete;
    OwnWrite& operator=(const OwnWrite&) = delete;

   private:
    std::shared_ptr<FileChanges> changes_;
    int fd_;
  };

  std::uint64_t count(int fd);
  void add() { ++count_; }

 private:
  struct Stamp {
    std::int64_t seconds = 0;
    std::int64_t nanoseconds = 0;
    std::int64_t size = -1;  // -1: unknown
    bool operator==(const Stamp&) const = default;
  };
  static Stamp stamp_of(int fd);

  Stamp stamp_;
  std::uint64_t count_ = 0;
  std::size_t own_writes_ = 0;
};

class LinuxPageWatch final : public PageWatch {
 public:
  // Null unless all pages are in memory; it does not wait for the disk.
  static std::unique_ptr<LinuxPageWatch> begin_on(int fd, std::shared_ptr<FileChanges> changes, std::uint64_t offset,
                                                  std::size_t length);
  ~LinuxPageWatch() override;

  bool is_from(const FileChanges& changes, std::uint64_t count) const {
    return changes_.get() == &changes && count_ == count;
  }
  // Of the part of [first, past) that this watch covers.
  bool has_same_pages(PageTable& table, std::uint64_t first, std::uint64_t past) const;

 private:
  LinuxPageWatch(std::uint64_t offset, std::size_t length) : PageWatch(offset, offset + length) {}

  std::uint8_t* mapping_ = nullptr;  // begins with the page that holds `begin`
  std::size_t mapped_bytes_ = 0;
  std::shared_ptr<FileChanges> changes_;
  std::uint64_t count_ = 0;
};

}  // namespace highwater::io
