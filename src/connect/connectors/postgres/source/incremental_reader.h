// PostgreSQL's part of incremental snapshots: the queries of capture::SnapshotMachine, and what they see. It writes
// nothing to the database. A table with a key is read in chunks, in the order of that key.
//
// A chunk is valid if its query saw every transaction that is delivered before it. So it is read again if it missed a
// streamed one, and it is delivered before the first one that it does not see. Its query ends where no crash of the
// server undoes its rows.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "connect/connectors/capture/repeats.h"
#include "connect/connectors/capture/snapshot_machine.h"
#include "connect/connectors/postgres/source/chunk_scan.h"
#include "connect/connectors/postgres/source/log_end.h"
#include "connect/connectors/postgres/source/position.h"
#include "connect/connectors/postgres/source/refills.h"
#include "connect/connectors/postgres/source/whole_read.h"

namespace highwater::connect::postgres_source {

using Clock = std::chrono::steady_clock;

class IncrementalReader final : private capture::SnapshotReader {
 public:
  // The references outlive it.
  IncrementalReader(const Json& offset, ColumnHistory& history, const Options& options, capture::Gaps& gaps,
                    SourceContext& context)
      : history_(history),
        options_(options),
        gaps_(gaps),
        context_(context),
        points_(offset),
        repeats_(offset, options),
        refills_(offset),
        machine_(offset, *this, gaps, context, Clock::now) {}

  capture::SnapshotMachine& machine() { return machine_; }
  const capture::SnapshotQueue& queue() const { return machine_.queue(); }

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
  Refills& refills() { return refills_; }

  // With each batch of the stream, when the transactions before `lsn` are delivered.
  TaskResult<> advance(Lsn lsn, SourceBatch& batch);
  // Whether rows that it has sent may include transactions that the stream has not delivered.
  bool is_ahead() const { return reached_ < ahead_until_; }
  void add_to(Json& offset) const;

  // A read closes only the gaps that are listed before it begins. So one for a signal waits until the catalog has been
  // checked for an ALTER TABLE that preceded the signal.
  bool take_check_request();
  void on_checked();

 private:
  enum class CatalogCheck : std::uint8_t { done, outdated, wanted, running };
  // What precedes the first rows of a required request.
  struct Prerequisites {
    // The stream first passes every earlier change, whose row may have left or been altered since without an event.
    Lsn lsn = 0;
    // A transaction that wrote before the table was published or attached has no events of that.
    std::set<std::string> writers;
  };

  TaskResult<std::vector<std::string>> captured_tables() override;
  bool reads_in_background() const override { return false; }
  bool may_start() const override;
  TaskResult<capture::ReadResult> start(const capture::ReadOrder& order) override;
  bool is_reached() const override { return reached_ >= read_end_; }
  // ReadPoints keeps the events that the query has seen out of the stream.
  TaskResult<Placement> place() override { return Placement::exact; }
  TaskResult<bool> read_rows(std::vector<Record>& records, std::vector<std::string>& bad_rows) override;
  capture::ReadResult classify(const TaskError& error) override;
  std::int64_t append_truncate(std::vector<Record>& records) override;
  void end_read() override { whole_.reset(); }
  void end_request() override;
  void disconnect() override { connection_.reset(); }

  TaskResult<std::vector<CapturedTable>> list_captured();
  TaskResult<capture::ReadResult> try_read(const capture::ReadOrder& order);
  TaskResult<> check_prerequisites();
  TaskResult<capture::ReadResult> read_locked(const capture::ReadOrder& order, Lsn lsn);
  TaskResult<capture::ReadResult> begin_whole_read();
  bool sees_streamed();

  ColumnHistory& history_;
  const Options& options_;
  capture::Gaps& gaps_;
  SourceContext& context_;
  ReadPoints points_;
  capture::Repeats repeats_;
  Refills refills_;
  std::deque<std::uint32_t> streamed_;  // the latest transactions that no chunk has seen yet
  Lsn reached_ = 0;
  Lsn ahead_until_ = 0;
  LogEnd log_end_;
  CatalogCheck check_ = CatalogCheck::outdated;  // since the last signal
  // These exist only while there is work. All but the connection are of the first request.
  std::optional<postgres::Connection> connection_;
  std::optional<Prerequisites> prerequisites_;
  std::optional<ChunkScan> scan_;
  std::optional<WholeRead> whole_;
  // Of the last query.
  Visibility visibility_;
  Lsn read_end_ = 0;
  capture::SnapshotMachine machine_;
};

}  // namespace highwater::connect::postgres_source
