// The descriptor behind a FilePart: one of its own, so that it may be closed on whatever core sent the last byte.
#pragma once

#include <unistd.h>

#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "common/io/linux/descriptor.h"
#include "common/io/part_file.h"

namespace highwater::io {

inline std::size_t read_at(int fd, std::uint64_t offset, MutableBytes buffer) {
  const ssize_t count = ::pread(fd, buffer.data(), buffer.size(), static_cast<off_t>(offset));
  return count > 0 ? static_cast<std::size_t>(count) : 0;
}

class SentFile final : public PartFile {
 public:
  explicit SentFile(Descriptor fd, std::size_t volume_number = 0) : fd_(std::move(fd)), volume_number_(volume_number) {}
  int fd() const { return fd_.get(); }
  std::size_t read(std::uint64_t offset, MutableBytes buffer) const override { return read_at(fd(), offset, buffer); }
  bool is_cached(std::uint64_t offset, std::size_t length) const override;
  Future<IoResult<Slice>> load(Reactor& reactor, FilePart range, std::size_t kept_bytes) const override;
  bool is_truncated() const override { return is_truncated_; }
  bool is_deleted() const override;
  void note_truncated() { is_truncated_ = true; }

 private:
  Descriptor fd_;
  std::size_t volume_number_;
  std::atomic<bool> is_truncated_ = false;
};

// The parts that one core has handed out of the files of one volume. They outlive the File that made them, which may be
// closed and opened again, so they are found by inode.
class SentFiles {
 public:
  void add(std::uint64_t inode, std::uint64_t end, const std::shared_ptr<SentFile>& file);
  // Call it before the file is cut.
  void note_truncation(std::uint64_t inode, std::uint64_t size);

 private:
  struct Part {
    std::uint64_t inode;
    std::uint64_t end;
    std::weak_ptr<SentFile> file;
  };

  std::vector<Part> parts_;
  std::size_t sweep_at_ = 0;  // about twice the number that were unsent at the last sweep
};

}  // namespace highwater::io
