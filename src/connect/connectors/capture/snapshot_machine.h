// The incremental snapshots of a source: it reads tables again while the stream goes on, for signals and for rows
// without events. It owns the requests, their retries, the marks of a replacement, and the order of rows against the
// stream. It is given the time, and does I/O only through the reader and the context. See docs/dev/decisions/0042.
//
// - No row is sent after an event that its query has not seen, unless the event is of another row.
// - Otherwise a chunk waits until the stream has reached the end of its query, so that no older event follows its rows.
// - The rows of a replacement lie between its marks. None is left out for an event that precedes the first mark.
// - The events that refer to the rows of a whole read follow these rows.
// - A task that starts from add_to() sends every row that the records so far lack. Nothing else is stored.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "common/foundation/base/retry.h"
#include "connect/api/held_rows.h"
#include "connect/connectors/capture/reread_marks.h"
#include "connect/connectors/capture/snapshot_reader.h"

namespace highwater::connect::capture {

class SnapshotMachine {
 public:
  using Time = std::chrono::steady_clock::time_point;
  enum class Stream : bool { in_transaction, between_transactions };

  // Of the events during a query. Beyond it, the stream waits.
  static constexpr std::size_t max_changed_keys = 100'000;

  // The references outlive it.
  SnapshotMachine(const Json& offset, SnapshotReader& reader, Gaps& gaps, SourceContext& context,
                  std::function<Time()> clock);

  // -- Requests --

  // A wrong signal is logged, because it would come again after a failure.
  TaskResult<> on_signal(const Signal& signal);
  // Those that the worker has, as far as the queue has room.
  TaskResult<> take_signals();
  // The table has rows without events; see SnapshotQueue::require().
  TaskResult<> require(const std::string& table, Reread read, const std::string& condition = {});
  // Sends these rows again, or all without a list; see SnapshotRequest::refills. Check SnapshotQueue::has_room() first.
  void refill(const std::string& table, KeyList keys);
  // Ends the required requests of tables that were dropped.
  void forget(const std::function<bool(const std::string& table)>& is_gone);
  // Whether a replacement of the table is waiting, and has not begun.
  bool will_replace(const std::string& table) const;
  const SnapshotQueue& queue() const { return queue_; }

  // -- The stream --

  // Whether a chunk waits for the stream.
  bool has_chunk() const { return chunk_.has_value(); }
  // Before the records of a transaction that this chunk has not seen. Only for a reader in the foreground.
  void on_unseen_transaction(std::vector<Record>& records);
  // A statement has changed the first request's table, so what was read of it and not sent is void.
  void on_table_altered();
  // Its name passes to another table, which is read from the start.
  void on_table_renamed();
  // The stream is closed for a while, and may continue on another server.
  void suspend();
  // Whether too many events wait for a whole read. The stream must then not be read, but the batches go on.
  bool blocks_stream() const { return held_bytes_ > held_bytes_max(WhenFull::waits); }

  // -- For each batch --

  // With the stream's records. Adds rows, and takes out the events that must follow later ones.
  TaskResult<> advance(std::vector<Record>& records, Stream stream);
  // With all its records.
  void on_batch(std::span<const Record> records);
  // When advance() has work even if the stream stands still.
  Time due() const;
  // Whether add_to() gives something else than at the last call.
  bool take_changed() { return std::exchange(has_changed_, false); }
  void add_to(Json& offset) const;

 private:
  // Of the first request.
  enum class Phase : std::uint8_t {
    idle,
    querying,  // in the background
    fetched,   // a chunk or a failure waits for the stream
    placing,   // a whole read does
    sending,   // the rows of a whole read
  };
  // From the start of a query in the background to the delivery of its chunk.
  struct Window {
    Running query;
    Time opened;
    std::unordered_set<Value, serde::ValueHash> changed_keys;  // that chunk_ does not account for yet
  };

  // In snapshot_machine.cc:
  const SnapshotRequest& request() const { return queue_.requests.front(); }
  void check_invariants() const;
  void store_queue();
  void on_queue_change();
  void end_read();
  void delay(const std::string& status, std::optional<Milliseconds> interval);
  void on_delay(const Delay& delayed);
  void on_readable();
  TaskResult<> on_failure(const ReadFailure& failure, std::vector<Record>& records);
  TaskResult<> on_no_order(const TaskError& error, std::vector<Record>& records);
  void postpone_first(const std::string& problem, Milliseconds interval);
  void show_postponed();

  // In snapshot_order.cc:
  TaskResult<> start_read(std::vector<Record>& records);
  TaskResult<> accept(ReadResult result, std::vector<Record>& records);
  TaskResult<> accept_chunk(Chunk chunk, std::vector<Record>& records);
  TaskResult<> follow_events(std::vector<Record>& records);
  TaskResult<> settle(std::vector<Record>& records);
  TaskResult<> reject_rows(std::vector<std::string> bad_rows);
  TaskResult<> check_and_deliver(std::vector<Record>& records, std::size_t place);
  void deliver(std::vector<Record>& records, std::size_t place);
  void hold_events(std::vector<Record>& records);
  void release_events(std::vector<Record>& records, std::size_t place);
  TaskResult<> continue_whole(std::vector<Record>& records);
  TaskResult<> send_whole(std::vector<Record>& records);
  void begin_replacement(std::vector<Record>& records);
  void complete(std::vector<Record>& records);

  SnapshotReader& reader_;
  Gaps& gaps_;
  SourceContext& context_;
  std::function<Time()> clock_;

  SnapshotQueue queue_;  // only a request that replaces has a replacement
  RereadMarks marks_{queue_, gaps_.options()};
  bool has_changed_ = false;
  std::map<std::string, std::string> postponed_;  // tables that could not be read, each with its gap if it has one

  // A table that ordinary writes keep asking for is not replaced again at once.
  std::set<std::string> recurring_;
  std::string resting_table_;
  Time replacement_began_ = clock_();
  Time rest_ends_;

  // Without a request, the phase is idle. So it is in a pause, unless a whole read outlasts that.
  Phase phase_ = Phase::idle;
  Time due_;  // of the next read
  Retry retry_{{Duration::from_ms(10), Duration::from_seconds(1)}};
  bool shows_delay_ = false;
  bool needs_whole_ = false;
  std::optional<Window> window_;  // always while querying, and never with a whole read
  std::optional<Chunk> chunk_;    // exactly one of these two while fetched, otherwise none
  std::optional<ReadFailure> failure_;
  std::optional<WholeTable> whole_;  // exactly while placing or sending

  // Only while sending, which is within a replacement. An interrupted read starts again, and then includes them.
  bool has_all_rows_ = false;
  std::optional<Record> last_row_;  // kept for the mark at the end, since no row may be sent twice
  std::vector<Record> held_;
  std::size_t held_bytes_ = 0;
  std::vector<Record> released_;  // held by a read that was given up; they precede the table's next events
};

}  // namespace highwater::connect::capture
