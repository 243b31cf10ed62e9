// Reads tables again while the stream goes on, for signals and for rows without events. It writes nothing to the
// database, and its progress is a part of the offset. A table with a key is read in chunks, in the order of that key.
//
// A chunk is valid if its query saw every transaction that is delivered before it. So it is read again if it missed a
// streamed one, and it is delivered before the first one that it does not see. Until then it waits for the stream to
// reach the end of the query, so that no older change follows its rows, and no crash of the server undoes them.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "connect/connectors/capture/repeats.h"
#include "connect/connectors/capture/reread_marks.h"
#include "connect/connectors/postgres/source/chunk_scan.h"
#include "connect/connectors/postgres/source/log_end.h"
#include "connect/connectors/postgres/source/position.h"
#include "connect/connectors/postgres/source/whole_read.h"

namespace highwater::connect::postgres_source {

using Clock = std::chrono::steady_clock;

class IncrementalSnapshot {
 public:
  // The references outlive it.
  IncrementalSnapshot(const Json& offset, const Options& options, capture::Gaps& gaps, SourceContext& context)
      : options_(options),
        gaps_(gaps),
        context_(context),
        queue_(capture::SnapshotQueue::from_offset(offset)),
        points_(offset),
        repeats_(offset, options) {}

  // A wrong signal is logged, because it would come again after a failure.
  TaskResult<> on_signal(const capture::Signal& signal);
  bool has_room() const { return queue_.has_room(); }
  // The table has rows without events.
  TaskResult<> require(const std::string& table, capture::Reread read, const std::string& condition = {});
  // Whether a replacement of the table is waiting, and has not begun.
  bool will_replace(const std::string& table) const;
  // Ends the required requests of these tables.
  void forget(const std::function<bool(const std::string& table)>& is_gone);

  // -- For the stream --

  // When it starts: the last transaction of its position.
  void on_new_stream(const LastTransaction& last);
  // When it is closed for a while. Releases the lock on a table.
  void suspend();
  // Those that were streamed are of another log.
  void forget_transactions();
  // Before it delivers anything of the transaction.
  void on_transaction(std::uint32_t id, std::vector<Record>& records);
  // The transactions whose changes it must leave out.
  const ReadPoints& read_points() const { return points_; }
  capture::Repeats& repeats() { return repeats_; }
  // It must offer the table's changes to this, unless that is null.
  WholeRead* whole_read_of(const std::string& table);
  // If so, it must not be read, and advance() may be called within a transaction.
  bool blocks_stream() const { return whole_ && whole_->is_full(); }

  // -- For each batch --

  // Between transactions, when those before `lsn` are delivered. Reads or delivers rows.
  TaskResult<> advance(Lsn lsn, std::vector<Record>& records);
  // When advance() has work even if the stream stands still.
  Clock::time_point due() const;
  // With all records of the batch.
  void on_batch(std::span<const Record> records) { marks_.observe(records); }
  // Whether add_to() gives something else than at the last call.
  bool take_changed() { return std::exchange(has_changed_, false); }
  void add_to(Json& offset) const;

 private:
  // Why an attempt has read nothing.
  enum class Wait : std::uint8_t { none, stream, writers, commit, lock, standby, next_attempt };
  // What precedes the first rows of a required request.
  struct Prerequisites {
    // The stream first passes every earlier change, whose row may have left or been altered since without an event.
    Lsn lsn = 0;
    // A transaction that wrote before the table was published or attached has no events of that.
    std::set<std::string> writers;
  };

  TaskResult<std::vector<CapturedTable>> captured_tables();
  TaskResult<> read_next(std::vector<Record>& records);
  TaskResult<Wait> try_read(Chunk& chunk);
  TaskResult<Wait> check_prerequisites();
  TaskResult<Wait> read_locked(Chunk& chunk);
  TaskResult<Wait> begin_whole_read();
  bool sees_streamed(const Visibility& visibility);
  void wait(Wait reason);
  TaskResult<> on_failure(const TaskError& error);
  void postpone_first(const std::string& problem);
  void show_postponed();
  TaskResult<> reject(std::span<const std::string> bad_rows);
  void begin_replacement(const Table& table, std::vector<Record>& records);
  TaskResult<> continue_whole_read(std::vector<Record>& records);
  void deliver(std::vector<Record>& records);
  void restart_first();
  void on_queue_change();

  const Options& options_;
  capture::Gaps& gaps_;
  SourceContext& context_;
  capture::SnapshotQueue queue_;
  capture::RereadMarks marks_{queue_, options_};
  ReadPoints points_;
  capture::Repeats repeats_;
  bool has_changed_ = false;
  std::deque<std::uint32_t> streamed_;            // the latest transactions that no chunk has seen yet
  std::map<std::string, std::string> postponed_;  // tables that could not be read, each with its gap if it has one
  // These exist only while there is work. All but the connection are of the first request.
  std::optional<postgres::Connection> connection_;
  std::optional<Prerequisites> prerequisites_;
  std::optional<ChunkScan> scan_;
  std::optional<Chunk> chunk_;  // at most one of these two exists
  std::optional<WholeRead> whole_;
  LogEnd log_end_;
  Lsn read_end_ = 0;       // neither is complete before the stream is there
  Clock::time_point due_;  // of the next query
  Lsn reached_ = 0;
};

}  // namespace highwater::connect::postgres_source
