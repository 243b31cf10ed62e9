// The file behind every FilePart that io creates. A socket that transforms what it sends (TLS) cannot leave the copy to
// the kernel and reads the bytes through this.
#pragma once

#include <cstddef>
#include <cstdint>

#include "foundation/base/file_part.h"

namespace highwater::io {

class ReadableFileHandle : public FileHandle {
 public:
  // Up to `length` bytes, which are expected in the page cache. Empty after an error or if the file was truncated.
  virtual Slice read(std::uint64_t offset, std::size_t length) const = 0;
};

}  // namespace highwater::io
