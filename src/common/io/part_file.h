// What may happen to the file of a FilePart while a slow peer reads it. A handle of another class, as in the simulator,
// can always be read at once, and stays as it is. Any core may call these.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/foundation/base/file_part.h"
#include "common/io/errors.h"
#include "common/io/future.h"
#include "common/io/readable_file_handle.h"

namespace highwater::io {

class Reactor;

class PartFile : public ReadableFileHandle {
 public:
  // Whether the range can be read now without waiting for the disk.
  virtual bool is_cached(std::uint64_t offset, std::size_t length) const = 0;
  // Brings `range`, which is of this file, into the page cache on a thread. Returns its first `kept_bytes`, so that the
  // caller gets on even if the pages are evicted again. Empty if too many reads are waiting.
  virtual Future<IoResult<Slice>> load(Reactor& reactor, FilePart range, std::size_t kept_bytes) const = 0;
  // Whether this process has truncated the file below the end of the part. Other bytes may be in its place by now.
  virtual bool is_truncated() const = 0;
  // Whether the file has lost its last name, so that only open descriptors keep its space.
  virtual bool is_deleted() const = 0;
};

}  // namespace highwater::io
