// Reads the tables that signals ask for in chunks, in the order of their keys, while the stream goes on. It writes
// nothing to the database, and its progress is a part of the offset.
//
// A chunk is valid if its query saw every transaction that is delivered before it. So it is read again if it missed a
// streamed one, and it is delivered before the first one that it does not see. Until then it waits for the stream to
// reach the time of the query, so that no older change follows its rows.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "connect/connectors/capture/signals.h"
#include "connect/connectors/postgres/source/position.h"
#include "connect/connectors/postgres/source/publication.h"
#include "connect/connectors/postgres/source/visibility.h"

namespace highwater::connect::postgres_source {

using Clock = std::chrono::steady_clock;

// As a number, also on a standby.
inline constexpr std::string_view log_end_expression =
    "CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END - '0/0'";

class IncrementalSnapshot {
 public:
  IncrementalSnapshot(const Json& offset, const Options& options, SourceContext& context)
      : options_(options), context_(context), queue_(capture::SnapshotQueue::from_offset(offset)) {}

  // A wrong signal is logged, because it would come again after a failure.
  TaskResult<> on_signal(const capture::Signal& signal);
  // The table has rows without events.
  TaskResult<> require(const std::string& table, const std::string& condition = {});
  // Before the stream delivers anything of the transaction.
  void on_transaction(std::uint32_t id, std::vector<Record>& records);
  // When a stream starts: the last transaction of its position.
  void on_new_stream(const LastTransaction& last);
  // Those that were streamed are of another log.
  void forget_transactions() { streamed_.clear(); }
  // Between transactions, when those before `lsn` are delivered. Reads or delivers a chunk.
  TaskResult<> advance(Lsn lsn, std::vector<Record>& records);
  // When advance() has work even if the stream stands still.
  Clock::time_point due() const { return queue_.has_work() ? due_ : Clock::time_point::max(); }

  // Whether add_to() gives something else than at the last call.
  bool take_changed() { return std::exchange(has_changed_, false); }
  void add_to(Json& offset) const { queue_.add_to(offset); }

 private:
  struct Chunk {
    Visibility visibility;
    Lsn lsn = 0;  // the end of the log at the query
    std::vector<Record> records;
    capture::SnapshotProgress progress;  // after them
    bool is_last = false;
  };
  // The table of the first request.
  struct Scan {
    CapturedTable captured;
    std::vector<RelationColumn> columns;  // that `table` was made for
    std::optional<Table> table;
    std::int64_t chunk_rows = 0;  // less than configured while rows are large
  };

  TaskResult<std::vector<CapturedTable>> captured_tables();
  TaskResult<> read_chunk();
  TaskResult<> start_scan();
  TaskResult<std::string> prepare_query(Chunk& chunk);
  TaskResult<std::string> look_for_keys(Chunk& chunk);
  TaskResult<> read_rows(Chunk& chunk, std::vector<std::string>& bad_rows);
  void deliver(std::vector<Record>& records);
  void on_queue_change();

  const Options& options_;
  SourceContext& context_;
  capture::SnapshotQueue queue_;
  bool has_changed_ = false;
  std::deque<std::uint32_t> streamed_;  // the latest transactions that no chunk has seen yet
  // These three exist only while there is work.
  std::optional<postgres::Connection> connection_;
  std::optional<Scan> scan_;
  std::optional<Chunk> chunk_;
  Clock::time_point due_;  // of the next query, or of the chunk if the stream does not move
  Lsn reached_ = 0;
};

}  // namespace highwater::connect::postgres_source
