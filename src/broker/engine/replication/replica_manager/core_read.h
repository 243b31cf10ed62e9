// The part of a fetch that one core serves. It travels to that core and back.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/engine/replication/partition/outcomes.h"
#include "broker/machines/replica/follower_update.h"

namespace highwater::engine {

class Partition;

// A disk that hangs must not keep the memory of all fetches. So a reservation stops counting after this time.
// PartitionReader ends a slow read well before that, and bounds the disk reads that outlast it.
inline constexpr Duration reservation_life = Duration::from_seconds(3);

// A partition as a read found it, to tell cheaply what has changed since.
struct SeenPartition {
  static SeenPartition of(Partition& partition, NodeId replica);

  TopicPartition id;
  Partition* partition = nullptr;  // may have been destroyed; null if it was not readable
  Epoch leader_epoch = no_epoch;
  Offset last_stable_offset = 0;
  Offset active_segment = 0;
  std::uint64_t visible_bytes = 0;
  bool has_open_transaction = false;               // below the high watermark
  std::optional<std::uint64_t> remote_loads = {};  // only if the read may need remote storage
};

struct CoreRead {
  std::vector<ReadPart> parts;  // a read adds the idle partitions of the session that have changed
  ReadOptions options;
  Instant reserved_at = Instant::never();  // never: it has no reservation
  bool is_on_arrival = true;               // of the request; later, a follower's offsets may be stale
  bool completes_at_once = false;          // see ReadProcessor::read_and_reply()
  bool is_open = false;                    // it was read, and ReadProcessor::complete() has not followed yet

  // The results of the last read. Element i belongs to part i.
  std::vector<ReadOutcome> outcomes = {};
  std::vector<SeenPartition> seen = {};
  replica::Update update = replica::Update::none;  // the most urgent one among the outcomes
  bool is_stopping = false;                        // that core
};

}  // namespace highwater::engine
