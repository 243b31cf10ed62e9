// A file as bytes in memory, however large: segments have up to 2 GiB.
#pragma once

#include <string>
#include <utility>

#include "common/foundation/base/bytes.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

class MappedFile {
 public:
  // Refuses as Java's Files do.
  static Outcome<MappedFile> open(const std::string& path);
  MappedFile(MappedFile&& other) noexcept : bytes_(std::exchange(other.bytes_, {})) {}
  MappedFile& operator=(MappedFile&&) = delete;
  ~MappedFile();

  ByteView bytes() const { return bytes_; }

 private:
  explicit MappedFile(ByteView bytes) : bytes_(bytes) {}

  ByteView bytes_;
};

}  // namespace highwater::tools
