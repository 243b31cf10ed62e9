// The file behind every FilePart that io creates. A socket that transforms what it sends (TLS) cannot leave the copy to
// the kernel and reads the bytes through this. So does the work of File::read_on_thread.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/foundation/base/file_part.h"

namespace highwater::io {

class ReadableFileHandle : public FileHandle {
 public:
  // Copies bytes, and returns their number: fewer before an error or the end of the file.
  virtual std::size_t read(std::uint64_t offset, MutableBytes buffer) const = 0;
};

}  // namespace highwater::io
