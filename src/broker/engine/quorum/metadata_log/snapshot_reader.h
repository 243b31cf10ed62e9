// Reads a snapshot file of the metadata log in pieces, so that the file is never in memory beside the image made of it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "broker/engine/quorum/metadata_log/snapshot_file.h"
#include "common/io/reactor.h"
#include "common/io/task.h"
#include "common/machines/metadata/loader.h"

namespace highwater::engine {

struct SnapshotFailure {
  enum class Kind : std::uint8_t { unreadable, damaged, contradictory };

  Kind kind;
  std::string text;  // names the file only if that is unreadable
};

// Gives the snapshot's records and its kraft.version to the loader, and returns the rest of its content. After a
// failure, the loader has some of the records.
io::Task<Result<SnapshotContent, SnapshotFailure>> replay_snapshot(io::FileSystem& files, std::string path,
                                                                   SnapshotId id, metadata::MetadataLoader& loader);

}  // namespace highwater::engine
