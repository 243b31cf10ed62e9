// The records that a controller event proposes, and their conversion to batches. No I/O, so it can run on a worker.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "broker/engine/quorum/metadata_log/metadata_batches.h"
#include "broker/machines/controller/controller.h"
#include "common/machines/metadata/loader.h"

namespace highwater::engine {

// A change to the quorum itself, written as a control batch after the records. At most one member is set.
struct QuorumChange {
  std::optional<std::int16_t> kraft_version = std::nullopt;
  std::optional<raft::Voters> voters = std::nullopt;

  bool empty() const { return !kraft_version.has_value() && !voters.has_value(); }
};

struct Proposal {
  metadata::Records records;
  controller::Atomicity atomicity = controller::Atomicity::atomic;
  QuorumChange quorum_change = {};
};

// The largest batch that Kafka reads from this log (KafkaRaftClient.MAX_BATCH_SIZE_BYTES).
inline constexpr std::size_t metadata_batch_bytes_max = std::size_t{8} << 20;

// The metadata including uncommitted records, on which the next event is decided.
struct PendingState {
  std::shared_ptr<metadata::MetadataLoader> loader;
  std::shared_ptr<controller::Controller> controller;
  std::size_t batch_bytes_max = metadata_batch_bytes_max;  // internal.metadata.max.batch.size.in.bytes
};

// A batch that is applied to the pending state but not yet appended to the log.
struct PreparedBatch {
  BatchBytes bytes;
  std::optional<metadata::Publication> publication;
};

struct PreparedWrite {
  std::vector<PreparedBatch> batches;
  QuorumChange quorum_change;
};

// Encodes the records from `place` on and applies them to `state`, on which they must have been decided. Returns
// nothing, and leaves `state` unchanged, if an atomic proposal does not fit into one batch.
std::optional<PreparedWrite> prepare_write(const PendingState& state, BatchPlace place, const Proposal& proposal);
PreparedBatch prepare_control_batch(const PendingState& state, BatchBytes bytes);

}  // namespace highwater::engine
