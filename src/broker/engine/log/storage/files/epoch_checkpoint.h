// Writes the leader epoch checkpoint of one log. Kafka: LeaderEpochCheckpointFile.
#pragma once

#include "broker/engine/log/storage/log_state.h"

namespace highwater::engine {

io::NewFile epochs_file(const LogState& state);
// Writes nothing unless the epochs have changed.
io::Task<io::IoStatus> save_epochs(LogState& state);
// Writes the file after the log start offset has moved, for a task that nobody waits for. A failure is ignored.
io::Task<void> record_start(LogState& state);
io::Task<io::IoStatus> remove_epochs_file(LogState& state);

}  // namespace highwater::engine
