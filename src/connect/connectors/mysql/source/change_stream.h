// The committed changes of the binlog as records, and the offset after them. A transaction is read to its end before
// its first record; one that does not fit into memory is then read again over a second connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "connect/connectors/capture/metadata_records.h"
#include "connect/connectors/mysql/binlog/row_reader.h"
#include "connect/connectors/mysql/source/incremental_reader.h"
#include "connect/connectors/mysql/source/logged_statements.h"
#include "connect/connectors/mysql/source/transaction_reader.h"

namespace highwater::connect::mysql_source {

class ChangeStream {
 public:
  // `log` has started at the offset, and `schemas` are those of the offset.
  ChangeStream(LogReader log, Offset offset, const Server& server, Schemas& schemas, IncrementalReader& incremental,
               const Options& options, capture::Gaps& gaps, SourceContext& context);

  // Precedes read().
  TaskResult<> start();
  // Sets the batch's records, ends_transaction and idle_socket. It starts no transaction from `limit` on.
  TaskResult<> read(SourceBatch& batch, const std::optional<Coordinates>& limit);
  bool is_between_transactions() const { return transaction_ == nullptr; }
  // Between transactions: whether it has delivered all that precedes this end of the server's binlog.
  bool has_passed(const Coordinates& end) const;
  // The same for all that an earlier stream can have sent, and all that a snapshot has seen.
  bool is_past_repeats() const { return has_had_heartbeat_ || has_passed(reader_.log().end_at_start()); }
  // All that were read, of any table.
  std::int64_t transactions() const { return transactions_; }
  const Offset& offset() const { return offset_; }
  // See CaptureProgress.
  std::optional<std::int64_t> current_ms() const { return current_ms_; }
  // Whether the offset has changed since the last call.
  bool take_moved() { return std::exchange(has_moved_, false); }
  bool has_gap() const { return reader_.log().has_gap(); }

 private:
  // A table map that fits the table's definition.
  struct Binding {
    std::shared_ptr<const mysql_binlog::TableMap> map;
    std::shared_ptr<const Table> table;
    std::vector<mysql_binlog::ColumnFormat> formats;
    bool has_events = false;
    bool has_signals = false;
  };

  void on_pause();
  TaskResult<> on_transaction(Transaction& transaction);
  TaskResult<> begin_delivery(Transaction& transaction);
  TaskResult<> deliver(std::vector<Record>& records);
  TaskResult<> read_again();
  void end_delivery(std::vector<Record>& records);
  void advance(Position& position, const Transaction& transaction) const;
  Position position_after() const;
  Coordinates coordinates() const { return {transaction_->content.start.file, origin_.position}; }

  TaskResult<> on_statement(const Statement& statement, std::vector<Record>& records);
  TaskResult<> on_schema_change(const Statement& statement, const mysql_schema::Effect& effect,
                                std::vector<Record>& records);
  TaskResult<> on_truncate(const Statement& statement, const mysql_schema::Effect& effect,
                           std::vector<Record>& records);
  bool empties_memory_table(const mysql_schema::Effect& effect) const;
  TaskResult<> start_rows(const StoredRows& rows);
  TaskResult<> check_repeats(const Table& table);
  TaskResult<> on_row(std::vector<Record>& records);
  TaskResult<> skip_partial_rows(const Failure& cause);
  bool was_sent(std::uint64_t index) const;
  bool count_change();
  void finish_change(const std::string& table, std::vector<Record>& records, std::size_t first);

  const Options& options_;
  capture::Gaps& gaps_;
  SourceContext& context_;
  Schemas& schemas_;
  IncrementalReader& incremental_;
  TransactionReader reader_;
  PreparedTransactions prepared_;
  std::optional<capture::TransactionRecords> bounds_;
  std::unordered_map<const mysql_binlog::TableMap*, Binding> bindings_;
  Offset offset_;
  TemporaryTables temporary_tables_;
  Cascades cascades_;
  LoggedStatements logged_statements_;
  Coordinates repeats_end_;  // while capture::Repeats is open
  bool has_moved_ = false;
  bool has_heard_ = false;                // an event or a heartbeat, since the log was last idle
  bool has_had_heartbeat_ = false;        // at the end of the log
  std::optional<Coordinates> paused_at_;  // where the log was last idle
  std::optional<std::int64_t> current_ms_;
  Coordinates log_end_;  // the server's at this time:
  std::int64_t log_end_ms_;
  std::int64_t next_probe_ms_ = 0;  // the earliest time to ask for log_end_ again
  std::int64_t transactions_ = 0;
  std::string resumed_transaction_;  // an earlier task has delivered this many of its changes:
  std::int64_t resumed_changes_ = 0;
  std::size_t bytes_ = 0;  // of the batch

  // While a transaction is delivered. It belongs to reader_, which rests.
  Transaction* transaction_ = nullptr;
  std::optional<TransactionReader> second_reader_;  // refills the transaction's entries
  std::size_t next_entry_ = 0;
  std::int64_t changes_ = 0;            // that were read
  std::int64_t delivered_changes_ = 0;  // by an earlier task
  std::optional<SentRows> sent_;        // by Debezium
  Origin origin_;
  const Binding* binding_ = nullptr;  // while rows_ has an event
  mysql_binlog::RowReader rows_;
};

}  // namespace highwater::connect::mysql_source
