// A clean stop that could not close some logs, and so left no marker. Format:
// docs/dev/formats/log-directory.md#a-stop-with-refused-logs.
#pragma once

#include <string>

#include "common/io/file.h"
#include "common/io/task.h"

namespace highwater::engine {

// Whether the files in `root` are as such a stop has left them, and `folder` was one of those logs. A change to it then
// need not void the stop, since the next start recovers it anyway.
io::Task<bool> was_left_unopened(io::FileSystem& files, std::string root, std::string folder);
// After such a change: makes the manifest vouch for the checkpoints as they are now.
io::Task<io::IoStatus> restate_stop(io::FileSystem& files, std::string root);

}  // namespace highwater::engine
