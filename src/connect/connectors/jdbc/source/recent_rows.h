// MySQL shows other sessions' transactions only to a privileged user, so late rows are found by their keys instead. A
// row that an uncommitted read has and the snapshot lacks is yet to commit, and reading stops before it. A statement
// can also take its id or time long before it writes, as when it waits for a lock. So the keys of the rows that were
// delivered recently are kept, and a row that appears among them is delivered too. Those of the last window are
// compared in each pass, and are in the offset. The older ones are compared once in each window. No clock, no I/O.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connect/api/record.h"

namespace highwater::connect::jdbc_source {

// Orders and identifies a row. Several rows may have one.
struct RowKey {
  std::int64_t time = 0;  // 0 with mode=incrementing
  std::int64_t id = 0;    // a hash with mode=timestamp

  auto operator<=>(const RowKey&) const = default;
};

// Gives ascending keys, then nothing. Those before `least` may be left out.
using KeyStream = std::function<TaskResult<std::optional<RowKey>>(const RowKey& least)>;

class RecentRows {
 public:
  static constexpr std::size_t max_keys = 1 << 17;  // beyond it, the older half leaves the window
  static constexpr std::size_t max_older_keys = 1 << 16;
  static constexpr std::size_t max_missed = 1000;  // in one pass
  static constexpr std::size_t max_ranges = 32;

  // Rows up to `delivered` are not looked at.
  RecentRows(std::optional<RowKey> delivered, std::int64_t window_ms)
      : older_start_(delivered), start_(delivered), window_ms_(window_ms) {}

  // For the offset: the start, and checksums of the keys up to `delivered` in at most max_ranges ranges. Empty if
  // there is nothing to compare.
  std::string summary(const RowKey& delivered);
  // Continues from the summary of an earlier task, unless it belongs to another offset. Rows count as delivered if
  // their range still has its checksum. The others are found as missed, so they may be delivered twice.
  TaskResult<> restore(std::string_view summary, const KeyStream& committed);
  // For keys that are computed differently from now on. The recent rows are delivered again.
  void forget_keys();

  // The streams of a pass begin after it.
  const std::optional<RowKey>& start() const { return start_; }

  struct Findings {
    std::vector<RowKey> missed;  // committed, up to `delivered`, and not delivered
    bool has_new = false;        // committed, after `delivered` and before `uncommitted`
    std::optional<RowKey> uncommitted;
  };
  // `committed` is of a snapshot that is older than `written`. Either stream may be left unfinished.
  TaskResult<Findings> compare(const KeyStream& written, const KeyStream& committed, std::optional<RowKey> delivered,
                               std::int64_t now_ms);
  void on_delivered(const RowKey& key);

 private:
  struct Checkpoint {
    std::int64_t time_ms = 0;
    RowKey delivered;
  };

  void forget_through(RowKey key);
  void include_older(std::int64_t now_ms);
  void expire(std::int64_t now_ms);

  std::optional<RowKey> older_start_;  // not after start_
  std::deque<RowKey> older_keys_;      // ascending: of all delivered rows after older_start_, up to start_
  std::int64_t older_due_ms_ = 0;
  std::optional<RowKey> start_;
  std::int64_t window_ms_;
  std::vector<RowKey> keys_;            // of all delivered rows after start_
  std::vector<std::uint64_t> sums_;     // of the hashes up to each of the first keys_, which are sorted
  std::deque<Checkpoint> checkpoints_;  // ascending, and after start_
};

}  // namespace highwater::connect::jdbc_source
