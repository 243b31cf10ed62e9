// Changes that the table cannot take yet: an update that lacks a TOAST value and found no row to take it from, or a
// change that conflicts with other rows. Both are normal when records are delivered again, because the table is then
// ahead of them, and conflicts also when related rows come from different partitions. Such a change waits until a later
// one replaces its row, or until it can be written. Offsets are not committed beyond it meanwhile. No clock, no I/O.
//
// A table is blocked once foreign keys have refused several of its changes, as when it is loaded before its parent. Its
// further changes then wait without an attempt, since each refusal costs a transaction.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "connect/connectors/jdbc/sink/statement.h"

namespace highwater::connect::jdbc_sink {

class WaitingChanges {
 public:
  static constexpr std::size_t max_bytes = std::size_t{64} << 20;
  // While older records keep arriving, a wait may take this many timeouts.
  static constexpr std::int64_t max_timeouts = 20;

  using RowId = std::pair<std::string, std::vector<Value>>;  // table and key
  // A key that differs only in its spelling waits this long for the delete of the other, which its source sent first.
  static constexpr std::int64_t spelling_wait_ms = 1000;

  struct Time {
    std::int64_t steady_ms = 0;
    std::int64_t wall_ms = 0;
  };

  enum class Queue : std::uint8_t {
    none,
    refused,  // by a foreign key
    untried,  // its table is blocked; these are tried in their order
  };

  struct Entry {
    std::uint64_t number = 0;  // ascending
    RowId row;
    Record record;
    std::string conflict;  // empty if its row is missing
    std::string origin;
    bool removes = false;
    bool is_captured = false;
    bool is_snapshot_row = false;
    Queue queue = Queue::none;
    Time since;
    std::size_t bytes = 0;
  };

  explicit WaitingChanges(std::int64_t timeout_ms) : timeout_ms_(timeout_ms) {}

  // These take the changes in the order of their records.
  void add(const Change& change, std::string conflict, Time now, Queue queue = Queue::none);
  void add_untried(const Change& change, Time now);
  // `own_number` is that of the change's own entry, if it has one.
  void on_applied(const Change& change, std::uint64_t own_number = UINT64_MAX);
  // An entry was written after all. It replaces the earlier ones of its row.
  void on_resolved(std::uint64_t number);
  // A record that is older than an entry shows that the one which resolves it may still be unread.
  void on_received(std::int64_t timestamp_ms, std::int64_t steady_ms);

  bool empty() const { return entries_.empty(); }
  // Without the queues, which full_partitions() limits.
  bool is_full() const { return bytes_ > max_bytes; }
  bool has_conflicts() const { return conflicts_ > 0; }
  // Oldest first.
  std::vector<const Entry*> conflicts() const;
  // The newest of the change's row, or null.
  const Entry* last_conflict(const Change& change) const;

  bool is_blocked(const std::string& table) const;
  std::vector<std::string> blocked_tables() const;
  // Up to `count`, oldest first. Refused ones begin after the last that was refused again, so that each gets its turn.
  std::vector<const Entry*> next_of(const std::string& table, Queue queue, std::size_t count) const;
  // An entry of a queue was tried in vain.
  void requeue(std::uint64_t number, std::string conflict, Queue queue);
  void erase(std::uint64_t number);
  // Those whose queued changes exceed an equal share of max_bytes. They must not be read for now.
  kafka::Partitions full_partitions() const;
  // Tables are still being loaded, so the timeouts of captured changes in the queues begin again.
  void on_loading(std::int64_t steady_ms) { loading_ms_ = steady_ms; }

  // Whether the entry may now take over a row whose key has another spelling.
  bool may_respell(const Entry& entry, std::int64_t steady_ms) const;

  // None may be called while empty().
  const Entry& oldest() const { return entries_.begin()->second; }
  std::int64_t oldest_deadline_ms() const;
  void drop_oldest() { erase(entries_.begin()->first); }

  void hold_back(kafka::Offsets& offsets) const;
  // Both forget them, and return them.
  std::vector<Entry> take_if(const std::function<bool(const Entry&)>& matches);
  std::vector<Entry> take(const kafka::Partition& partition);

 private:
  struct TableQueues {
    std::set<std::uint64_t> refused, untried;
    std::uint64_t next_refused = 0, last_of_turn = 0;
    std::string conflict;  // the latest
  };

  static RowId row_of(const Change& change);
  // In the counters and the queues.
  void enter(const Entry& entry);
  void leave(const Entry& entry);

  std::int64_t timeout_ms_;
  std::map<std::uint64_t, Entry> entries_;            // by number
  std::set<std::pair<RowId, std::uint64_t>> by_row_;  // one for each entry
  std::map<std::string, TableQueues> queues_;         // by table
  std::map<kafka::Partition, std::size_t> queued_bytes_;
  std::int64_t loading_ms_ = 0;
  std::uint64_t next_number_ = 0;
  std::size_t bytes_ = 0;
  std::size_t conflicts_ = 0;
  std::int64_t backlog_ms_ = 0;  // when a record last came that is older than the oldest entry
};

}  // namespace highwater::connect::jdbc_sink
