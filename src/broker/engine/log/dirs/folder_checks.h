// The first look at the folders that a start has found: whose each is, or whether it is as the last stop has left it.
#pragma once

#include <span>

#include "broker/engine/log/dirs/directory_manifest.h"
#include "broker/engine/log/dirs/log_dirs.h"
#include "common/io/file.h"
#include "common/io/task.h"

namespace highwater::engine {

// Sets FoundLog::closed, and takes the topic id from the list of replicas, where the last segment has the noted name
// and size. A folder that was emptied, cut or replaced by an older copy fails this.
io::Task<void> match_closed_logs(io::FileSystem& files, const ClosedLogs& closed, std::span<FoundLog> logs);
// Reads partition.metadata of the others. An error names the file.
io::Task<Result<void>> read_topic_ids(io::FileSystem& files, std::span<FoundLog> logs);
// Reads it before a matched log is opened, and resets FoundLog::closed. Sets FoundLog::damage unless it has that id.
io::Task<io::IoStatus> confirm_topic_id(io::FileSystem& files, FoundLog& log);

}  // namespace highwater::engine
