// The file operations on a log that has lost records.
#pragma once

#include <cstdint>
#include <string>

#include "foundation/base/ids.h"
#include "io/reactor.h"
#include "io/task.h"

namespace highwater::engine {

io::NewFile suspect_marker(const std::string& folder, const std::string& reason);
// Both are durable. The marker keeps a replica suspect across restarts; it holds the reason, for the operator.
io::Task<io::IoStatus> write_suspect_marker(io::FileSystem& files, std::string folder, std::string reason);
io::Task<io::IoStatus> remove_suspect_marker(io::FileSystem& files, std::string folder);

struct DiscardedSegments {
  std::string folder;
  std::string topic;
  std::int32_t index = 0;
  Offset from = 0;  // a base offset
};
// Sets the segments from `from` on aside, and leaves an empty one there. The log must be closed, and no checkpointed
// end may be above `from`.
io::Task<io::IoStatus> set_segments_aside(io::Reactor& reactor, DiscardedSegments segments);

}  // namespace highwater::engine
