// Finds damage in the files of the metadata log.
#pragma once

#include <optional>
#include <string>

#include "broker/engine/quorum/metadata_log/snapshot_file.h"
#include "broker/machines/raft/raft.h"
#include "common/foundation/base/result.h"
#include "common/io/file.h"
#include "common/io/task.h"

namespace highwater::engine {

// Checks that whole batches continue a log at `end`, and advances `end` over the sound ones. The CRC covers neither
// offset nor epoch, so these are checked against the batch before. The failure names the offset, but no file.
Result<void> check_batches(ByteView batches, raft::LogEnd& end);

// Checks every batch of a snapshot, without decoding records. The failure does not name the file.
io::Task<Result<void>> check_snapshot(io::FileSystem& files, std::string path, SnapshotId id);

// Reads all files of a directory. Returns a sentence about the first place that gives an I/O error again and again.
io::Task<std::optional<std::string>> find_unreadable_file(io::FileSystem& files, std::string directory);

}  // namespace highwater::engine
