// Changes that a table cannot take yet: an update that lacks a TOAST value and found no row to take it from, or a
// change that conflicts with other rows. Both are normal when records are delivered or sent again, because the table is
// then ahead of them, and conflicts also when related rows come from different partitions. Such a change waits until a
// later one replaces its row, or until it can be written. No clock, no I/O.
//
// A table is blocked once foreign keys have refused several of its changes, as when it is loaded before its parent. Its
// further changes then wait without an attempt, since each refusal costs a transaction.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "connect/api/held_rows.h"
#include "connect/connectors/table_copy/row_change.h"

namespace highwater::connect::table_copy {

struct Time {
  std::int64_t steady_ms = 0;
  std::int64_t wall_ms = 0;
};

class WaitingChanges {
 public:
  // Where the source's progress is only likely, a wait may take this many timeouts.
  static constexpr std::int64_t max_timeouts = 20;

  using RowId = std::pair<std::string, std::vector<Value>>;  // table and key

  enum class Queue : std::uint8_t {
    none,
    refused,  // by a foreign key
    untried,  // its table is blocked; these are tried in their order
  };

  struct Entry {
    std::uint64_t number = 0;  // ascending
    RowId row;
    Record record;
    Refusal refusal;  // a conflict or a missing row
    std::string origin;
    bool removes = false;
    bool is_captured = false;
    Queue queue = Queue::none;
    Time since;
    std::size_t bytes = 0;

    bool is_conflict() const { return refusal.cause == Refusal::Cause::conflict; }
  };
  using Entries = std::vector<const Entry*>;

  explicit WaitingChanges(std::int64_t timeout_ms) : timeout_ms_(timeout_ms) {}

  // These take the changes of a row in the order of their records. The first also takes one that waits already.
  void add(const RowChange& change, RowId row, Refusal refusal, Time now);
  void add_untried(const RowChange& change, RowId row, Time now);
  void on_applied(const RowChange& change, const RowId& row);
  void erase(std::uint64_t number);
  // Forgets them, and returns them.
  std::vector<Entry> take_if(const std::function<bool(const Entry&)>& matches);
  std::vector<Entry> take(const kafka::Partition& partition);

  bool empty() const { return entries_.empty(); }
  // Not while empty().
  const Entry& oldest() const { return entries_.begin()->second; }
  // Without the queues, which full_partitions() limits.
  bool is_full() const { return bytes_ > held_bytes_max(WhenFull::gives_up); }
  bool has_conflicts() const { return conflicts_ > 0; }
  // Oldest first.
  Entries conflicts() const;
  // The newest of the row, or null.
  const Entry* last_conflict(const RowId& row) const;
  void hold_back(kafka::Offsets& offsets) const;

  bool is_blocked(const std::string& table) const;
  std::vector<std::string> blocked_tables() const;
  // Up to `count`, oldest first. Refused ones begin after the last that was refused again, so that each gets its turn.
  Entries next_of(const std::string& table, Queue queue, std::size_t count) const;
  // Those whose queued changes exceed an equal share of held_bytes_max(). They must not be read for now.
  kafka::Partitions full_partitions() const;

  // The change that ends a wait was made before the wait began, so it may still come while the records are older.
  void on_received(std::span<const RowChange> changes, std::int64_t steady_ms);
  // The task has not been reading, or has held up a removal. All timeouts begin again.
  void on_resumed(std::int64_t steady_ms) { backlog_ms_ = steady_ms; }
  // Tables are still being loaded, so the timeouts of captured changes in the queues begin again.
  void on_loading(std::int64_t steady_ms) { loading_ms_ = steady_ms; }
  // Of the oldest entry; and of a missing row that has none.
  std::int64_t deadline_ms() const;
  std::int64_t deadline_ms(Time since, Refusal::Cause cause) const;
  // Whether the entry may now take over a row whose key has another spelling.
  bool may_respell(const Entry& entry, std::int64_t steady_ms) const;

  void check_invariants() const;

 private:
  struct TableQueues {
    std::set<std::uint64_t> refused, untried;
    std::uint64_t next_refused = 0, last_of_turn = 0;
    Refusal conflict;  // the latest
  };
  // By the last record of a partition.
  struct Progress {
    std::int64_t received_ms = 0;  // steady
    std::int64_t changed_ms = 0;   // in the source, or else the record's timestamp
    std::int64_t highest_ms = 0;   // of the source's times so far; 0 if the records have none
    bool is_behind = false;        // the source sends changes again, or late
  };

  void insert(const RowChange& change, RowId row, Refusal refusal, Time now, Queue queue);
  // In the counters and the queues.
  void enter(const Entry& entry);
  void leave(const Entry& entry);

  std::int64_t timeout_ms_;
  std::map<std::uint64_t, Entry> entries_;                // by number
  std::set<std::pair<RowId, std::uint64_t>> by_row_;      // one for each entry
  std::map<std::string, TableQueues> queues_;             // by table; none is empty, and all their entries conflict
  std::map<kafka::Partition, std::size_t> queued_bytes_;  // of those entries
  std::size_t bytes_ = 0;                                 // of the others
  std::size_t conflicts_ = 0;
  std::uint64_t next_number_ = 0;
  std::map<kafka::Partition, Progress> progress_;
  std::int64_t backlog_ms_ = 0;  // when a record last came that is older than the oldest entry
  std::int64_t loading_ms_ = 0;
};

}  // namespace highwater::connect::table_copy
