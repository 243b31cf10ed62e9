// What can be asked of the share coordinator about one share partition (KIP-932), and what it returns. All values own
// their bytes, so they may cross cores. Kafka: the requests 83 to 87, one partition at a time.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/protocol/api/error_code.h"

namespace highwater::share_state {

// A partition as one share group consumes it.
struct Key {
  std::string group;
  TopicPartition partition;

  auto operator<=>(const Key&) const = default;
};

// "group:topic id:partition": its hash selects the partition of `__share_group_state`.
std::string coordinator_key(const Key& key);

// Stored values of Batch::state. An acquired record is stored as available.
inline constexpr std::int8_t available = 0;
inline constexpr std::int8_t acknowledged = 2;
inline constexpr std::int8_t archiving = 3;  // its dead letter may not be written yet (KIP-1191)
inline constexpr std::int8_t archived = 4;

struct Batch {
  Offset first = 0;
  Offset last = 0;  // inclusive
  std::int8_t state = available;
  std::int16_t delivery_count = 0;

  bool operator==(const Batch&) const = default;
};

// Creates the state or resets it. Sent by the group coordinator.
struct Initialize {
  std::int32_t state_epoch = -1;
  Offset start_offset = -1;  // -1: the partition leader applies share.auto.offset.reset
};
// Returns the state and fences leaders with a lower epoch.
struct Read {
  Epoch leader_epoch = no_epoch;
};
// Merges `batches` into the state: the higher delivery count wins, then the higher state.
struct Write {
  std::int32_t state_epoch = -1;
  Epoch leader_epoch = no_epoch;
  Offset start_offset = -1;  // -1: unchanged
  std::int32_t delivery_complete_count = -1;
  std::vector<Batch> batches;
};
struct Delete {};
// Returns the state without its batches.
struct ReadSummary {
  Epoch leader_epoch = no_epoch;
};
using Operation = std::variant<Initialize, Read, Write, Delete, ReadSummary>;

struct Outcome {
  api::ErrorCode error = api::ErrorCode::none;
  std::string message;  // of the error
  // The rest is set by Read and ReadSummary.
  std::int32_t state_epoch = 0;
  Offset start_offset = -1;
  Epoch leader_epoch = 0;                     // ReadSummary only
  std::int32_t delivery_complete_count = -1;  // ReadSummary only
  std::vector<Batch> batches;                 // Read only; ascending and disjoint
};

}  // namespace highwater::share_state
