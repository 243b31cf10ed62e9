// Truncates a segment's file without changing a backup that has a hard link to it.
#pragma once

#include <cstdint>

#include "broker/engine/log/storage/files/open_files.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

// A file with other names, or without write permission, is durably replaced by a copy of its first `size` bytes.
// `use` is the caller's only use of `file`; it refers to the new file afterwards, and to none after a failure. No write
// may be under way. If there is no space or descriptor for that copy, the file is unchanged and the error is
// `without_room`.
io::Task<io::IoStatus> truncate_segment(io::Reactor& reactor, PooledFile& file, PooledFile::Use& use,
                                        std::uint64_t size, io::IoError without_room = io::IoError::no_space);

}  // namespace highwater::engine
