// MySQL's part of incremental snapshots: the queries of capture::SnapshotMachine, and what they see.
//
// A chunk is read in the background, and sees all that was streamed when its window opened. A table that has no order
// for chunks is left to a TableScan.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "connect/connectors/capture/repeats.h"
#include "connect/connectors/capture/signal_topic.h"
#include "connect/connectors/capture/snapshot_machine.h"
#include "connect/connectors/mysql/source/chunk_reader.h"
#include "connect/connectors/mysql/source/schemas.h"
#include "connect/connectors/mysql/source/table_scan.h"

namespace highwater::connect::mysql_source {

class IncrementalReader final : private capture::SnapshotReader {
 public:
  using Clock = std::chrono::steady_clock;

  // The references outlive it.
  IncrementalReader(const Json& offset, Schemas& schemas, const Options& options, capture::Gaps& gaps,
                    SourceContext& context);
  TaskResult<> open_signal_topic(const Json& offset);

  // An inserted row, whose first columns are id, type and data.
  TaskResult<> on_signal_row(const mysql_schema::Table& definition, Table::Cells row);
  void on_statement(const mysql_schema::Effect& effect);
  // Reads the captured table again, reports a gap or fails, as capture::decide() says. True if the caller is to send a
  // truncate event.
  TaskResult<bool> on_event(const TableId& id, capture::TableEvent event, const std::string& problem);
  // The same for a write that can have changed any table.
  TaskResult<> on_unknown_write(const std::string& problem);
  const capture::SnapshotQueue& queue() const { return machine_.queue(); }
  capture::Repeats& repeats() { return repeats_; }
  // The prepare or the commit of an XA transaction.
  void on_xa(const Transaction& transaction);
  // Before each batch of the stream: whether it must wait, or else how far it may go.
  bool holds_stream() const { return machine_.blocks_stream(); }
  std::optional<Coordinates> stream_limit() const { return scan_ ? scan_->stream_limit() : std::nullopt; }
  // With each batch of the stream, which ends at `offset` and after that many transactions. The offset stays valid
  // until the next call.
  TaskResult<> advance(const Offset& offset, std::int64_t transactions, SourceBatch& batch);
  // When advance() has work even if the stream stands still.
  Clock::time_point due() const;

  // Whether the snapshot's part of the offset has changed since the last call.
  bool take_changed() { return machine_.take_changed(); }
  void add_to(Json& offset) const;

 private:
  // Where the stream was when a chunk's first query started.
  struct Window {
    Position position;
    std::int64_t transactions = 0;  // before it
  };

  TaskResult<std::vector<std::string>> captured_tables() override;
  bool reads_in_background() const override { return true; }
  bool may_start() const override;
  TaskResult<capture::ReadResult> start(const capture::ReadOrder& order) override;
  capture::ReadResult poll(Blocks blocks) override;
  bool is_reached() const override { return scan_ || position().at >= read_end_; }
  TaskResult<Placement> place() override;
  TaskResult<bool> read_rows(std::vector<Record>& records, std::vector<std::string>& bad_rows) override {
    return scan_->read(records, bad_rows);
  }
  TaskResult<bool> is_empty() override;
  std::int64_t append_truncate(std::vector<Record>& records) override;
  void end_read() override;
  void end_request() override;
  void disconnect() override { reader_.reset(); }

  const Position& position() const { return streamed_->position; }
  const capture::SnapshotRequest& request() const { return queue().requests.front(); }
  TaskResult<std::vector<TableId>> list_captured() const;
  TaskResult<capture::ReadResult> try_start(const capture::ReadOrder& order);
  capture::ReadResult start_scan(int delays);
  TaskResult<ChunkRequest> make_request(const capture::SnapshotProgress& progress) const;
  capture::ReadResult events_of(Chunk chunk);

  Schemas& schemas_;
  const Options& options_;
  capture::Gaps& gaps_;
  SourceContext& context_;
  std::optional<capture::SignalTopic> signal_topic_;
  capture::Repeats repeats_;
  std::deque<std::size_t> xa_commits_;  // as in ChunkRequest, but in the order of the binlog
  const Offset* streamed_ = nullptr;    // from the first advance() on
  std::int64_t transactions_ = 0;
  std::optional<ChunkReader> reader_;
  // Of the first request.
  std::optional<TableId> table_id_;
  std::shared_ptr<const Table> table_;  // as the last read saw it; null if it is gone
  std::int64_t chunk_rows_;             // less than configured while rows are large
  std::optional<Window> window_;        // at most one of these two exists
  std::optional<TableScan> scan_;
  bool is_querying_ = false;
  Coordinates read_end_;
  capture::SnapshotMachine machine_;
};

}  // namespace highwater::connect::mysql_source
