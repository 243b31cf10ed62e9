// The descriptor behind a FilePart: one of its own, so that it may be closed on whatever core sent the last byte.
#pragma once

#include <unistd.h>

#include <utility>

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

 private:
  Descriptor fd_;
  std::size_t volume_number_;
};

}  // namespace highwater::io
