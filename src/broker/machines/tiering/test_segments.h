// For tests: remote segments and the logs that they belong to.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <utility>
#include <vector>

#include "broker/machines/tiering/decisions.h"
#include "broker/machines/tiering/segment_index.h"

namespace highwater::tiering {

inline Uuid test_id(std::uint64_t number) { return Uuid::from_halves(7, number); }

// Offsets [base, end), with 10 bytes each. The timestamps are the offsets.
inline RemoteSegment test_segment(std::uint64_t number, Offset base, Offset end,
                                  std::vector<log::EpochEntry> epochs = {}) {
  RemoteSegment segment;
  segment.id = test_id(number);
  segment.base_offset = base;
  segment.last_offset = end - 1;
  segment.max_timestamp_ms = end - 1;
  segment.size_bytes = static_cast<std::int32_t>(10 * (end - base));
  segment.is_txn_index_empty = true;
  segment.epochs = epochs.empty() ? std::vector<log::EpochEntry>{{0, base}} : std::move(epochs);
  return segment;
}

inline SegmentUpdate test_update(std::uint64_t number, SegmentState state) {
  return {test_id(number), state, 1, 0, {}};
}

struct TestLog {
  explicit TestLog(Offset log_end, std::initializer_list<log::EpochEntry> entries = {{0, 0}}) : end(log_end) {
    for (const log::EpochEntry& entry : entries) epochs.assign(entry.epoch, entry.start_offset);
  }

  History history() const { return {epochs, end}; }
  LeaderLog leader() const { return {history(), start, local_start, end}; }
  void upload(const RemoteSegment& segment) {
    REQUIRE(index.add(segment));
    REQUIRE(index.update({segment.id, SegmentState::copy_finished, 1, 0, {}}));
  }
  void remove(std::uint64_t number) {
    REQUIRE(index.update(test_update(number, SegmentState::delete_started)));
    REQUIRE(index.update(test_update(number, SegmentState::delete_finished)));
  }
  void raise_start(Offset offset) {
    start = offset;
    local_start = std::max(local_start, offset);
    epochs.truncate_from_start(offset);
  }

  SegmentIndex index;
  log::EpochCache epochs;
  Offset start = 0;
  Offset local_start = 0;
  Offset end;
};

}  // namespace highwater::tiering
