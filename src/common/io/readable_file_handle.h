// The file behind every FilePart that io creates. A socket that transforms what it sends (TLS) cannot leave the copy to
// the kernel and reads the bytes through this.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/foundation/base/file_part.h"

namespace highwater::io {

class ReadableFileHandle : public FileHandle {
 public:
  // Copies bytes that are expected in the page cache, and returns their number: 0 after an error or a truncation.
  virtual std::size_t read(std::uint64_t offset, MutableBytes buffer) const = 0;
};

}  // namespace highwater::io
