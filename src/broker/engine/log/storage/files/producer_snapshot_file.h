// Reads and writes the producer snapshots of a log. A large one is never in memory whole: the logs of a node start,
// roll and stop at about the same time, and their snapshots take several times the memory of their tables.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "broker/engine/log/storage/files/open_files.h"
#include "broker/machines/log/producer_snapshot.h"
#include "common/io/task.h"

namespace highwater::engine {

// It holds log::producers_max entries.
inline constexpr std::size_t snapshot_bytes_max = std::size_t{1} << 30;
inline constexpr std::size_t producers_per_piece = 1000;

// Passes the file to `reader`, whose finish() then tells whether it is sound.
io::Task<io::IoStatus> read_producer_snapshot(OpenFiles& files, std::string path, log::SnapshotReader& reader);

// Replaces the file by a synced one. The folder is not synced.
io::Task<io::IoStatus> write_producer_snapshot(OpenFiles& files, std::string path, log::PackedProducers producers);

}  // namespace highwater::engine
