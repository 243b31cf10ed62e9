// The descriptor behind a FilePart: one of its own, so that it may be closed on whatever core sent the last byte.
#pragma once

#include <unistd.h>

#include <utility>

#include "common/io/linux/descriptor.h"
#include "common/io/readable_file_handle.h"

namespace highwater::io {

inline std::size_t read_at(int fd, std::uint64_t offset, MutableBytes buffer) {
  const ssize_t count = ::pread(fd, buffer.data(), buffer.size(), static_cast<off_t>(offset));
  return count > 0 ? static_cast<std::size_t>(count) : 0;
}

class SentFile final : public ReadableFileHandle {
 public:
  explicit SentFile(Descriptor fd) : fd_(std::move(fd)) {}
  int fd() const { return fd_.get(); }
  std::size_t read(std::uint64_t offset, MutableBytes buffer) const override { return read_at(fd(), offset, buffer); }

 private:
  Descriptor fd_;
};

}  // namespace highwater::io
