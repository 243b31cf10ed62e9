// Copies the files of a log to another log directory of this node.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "broker/engine/log/dirs/log_dirs.h"
#include "broker/engine/log/storage/log_store.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

// The partial copy of a log that is moving to another directory.
struct FutureLog {
  std::uint64_t number = 0;  // identifies the move; a later move cancels it
  std::size_t directory = 0;
  std::string path;
  std::map<std::string, std::uint64_t> copied;  // file names and sizes
  std::uint64_t copied_bytes = 0;
  Offset copied_end = 0;
  std::optional<LogPosition> position;  // set just before the rename; included in checkpoints from then on
};

// Excludes directories, temporary files and deleted segments.
bool should_copy(const io::DirectoryEntry& file);

io::Task<io::IoStatus> create_future_folder(io::FileSystem& files, std::string path, Uuid topic_id);
// Awaited before each piece of that many bytes is written. An error ends the copy.
using CopyPacer = std::function<io::Task<io::IoStatus>(std::size_t)>;
// Copies and syncs a file. `bytes` receives its size and must outlive the task.
io::Task<io::IoStatus> copy_file(io::FileSystem& files, std::string from, std::string to, std::uint64_t& bytes,
                                 CopyPacer pacer);
// Brings the copy up to date with the closed log in `from`. A segment that grew after it was copied (a full disk can
// undo a roll) is copied again with its indexes.
io::Task<io::IoStatus> copy_rest(io::FileSystem& files, std::string from, const LogStore& closed, FutureLog& future,
                                 CopyPacer pacer);

}  // namespace highwater::engine
