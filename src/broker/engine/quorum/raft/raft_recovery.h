// Start-up: reads `quorum-state`, bootstrap.checkpoint, the newest usable snapshot and the log, and creates the Raft
// state machine from them. A damaged file is tolerated if the others make it unnecessary. Otherwise a node with peers
// sets the directory aside and starts with an empty log, and a single voter refuses to start.
#pragma once

#include <cstdint>

#include "broker/engine/quorum/metadata_log/metadata_log.h"
#include "broker/engine/quorum/raft/log_replayer.h"
#include "broker/engine/quorum/raft/raft_options.h"
#include "broker/machines/controller/activation.h"
#include "common/foundation/base/slice.h"

namespace highwater::engine {

// What the first leader writes to an empty log: the records of the snapshot at offset 0, where Apache Kafka 4.4 puts
// them (KIP-1170), else those of bootstrap.checkpoint.
struct BootstrapMetadata {
  controller::BootstrapSource source;
  Slice bytes;  // the records borrow from it
  bool is_in_snapshot = false;
};

struct RecoveredState {
  raft::Raft raft;
  BootstrapMetadata bootstrap;
  std::uint64_t replayed_bytes = 0;
};

// Opens `metadata_log` and leaves `replayer` at the last offset known to be committed: the log end for a single voter,
// otherwise the end of the snapshot. A failure is one sentence that names the file.
io::Task<Result<RecoveredState>> recover_raft(io::Reactor& reactor, const RaftOptions& options,
                                              MetadataLog& metadata_log, LogReplayer& replayer, Logger log);

}  // namespace highwater::engine
