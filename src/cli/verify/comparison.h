// Compares the replicas of one partition offset by offset. Pure.
//
// Without compaction they must hold the same batches, byte for byte. Compacted replicas are compared by record, and one
// may lack a record that compaction can have removed: an overwritten or aborted one, a tombstone or a marker. All must
// agree on which transactions are aborted.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>

#include "common/foundation/base/ids.h"
#include "common/protocol/records/batch_scan.h"
#include "toolkit/comparison/abort_filter.h"

namespace highwater::tools {

enum class Compaction : std::uint8_t { off, on };

// A batch, or a record of a compacted log.
struct LogEntry {
  Offset offset = 0;  // of a batch: its last
  std::uint64_t digest = 0;
  std::uint64_t key = 0;  // hash
  bool may_vanish = false;
  bool overwrites = true;  // earlier records of its key
  Visibility visibility = Visibility::shown;
};

// Appends the batch's entries. False if it is corrupt.
// Without a filter, the visibility of transactional batches is unknown.
bool add_entries(const records::RawBatch& batch, Compaction compaction, AbortFilter* filter,
                 std::deque<LogEntry>& entries);

class ReplicaComparison {
 public:
  // Records that only some replicas hold, and that nothing has overwritten yet.
  static constexpr std::size_t unexplained_max = 10'000'000;

  explicit ReplicaComparison(Compaction compaction) : compaction_(compaction) {}

  struct Held {
    NodeId broker = no_node;
    std::optional<LogEntry> entry;
  };
  // What each replica holds at one offset; at least one holds something. Offsets must rise. Returns the differences.
  std::optional<std::string> compare(std::span<const Held> replicas);
  // The first record that a replica lacks although no later one has overwritten it.
  std::optional<std::string> unexplained() const;

 private:
  struct Missing {
    Offset offset = 0;
    NodeId broker = no_node;
  };

  Compaction compaction_;
  std::unordered_map<std::uint64_t, Missing> unexplained_;  // by key
};

}  // namespace highwater::tools
