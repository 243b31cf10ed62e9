// The transactions of the binlog, and searches among them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "connect/connectors/mysql/source/log_reader.h"
#include "connect/connectors/mysql/source/transaction.h"

namespace highwater::connect::mysql_source {

class TransactionReader {
 public:
  enum class Step : std::uint8_t { idle, within, ended };

  // `log` has started.
  TransactionReader(LogReader log, const Options& options, TransactionBuilder::Keep keep)
      : log_(std::move(log)), builder_(options, log_.server().dialect, keep), is_skipping_(log_.started_by_gtid()) {}
  // For a lookup.
  static TaskResult<TransactionReader> open(const Position& position, TransactionBuilder::Keep keep,
                                            const Options& options, const TaskContext& context);

  // Reads one event.
  TaskResult<Step> read(Milliseconds wait);
  // Until the next read() after its end. Its entries may be taken at any time.
  Transaction& transaction() { return builder_.transaction(); }
  const LogReader& log() const { return log_; }
  // The id of a server whose start the binlog has shown since the last call; otherwise 0.
  std::uint32_t take_restarted_server() { return std::exchange(restarted_server_, 0); }
  // Where the rest of a file was skipped since the last call.
  std::optional<Coordinates> take_torn_end() { return std::exchange(torn_end_, std::nullopt); }
  void keep_parents(std::set<TableId> parents) { builder_.keep_parents(std::move(parents)); }

 private:
  LogReader log_;
  TransactionBuilder builder_;
  std::uint32_t restarted_server_ = 0;
  std::optional<Coordinates> torn_end_;
  bool is_skipping_;  // after a start by GTID, the coordinates can still precede transactions that were delivered
};

// Shows the transactions from `from` to `to`, and at each step the statements that were read since the last one.
struct LogVisitor {
  std::function<void(const Statement&, const Coordinates&)> on_statement = {};
  std::function<void(const Transaction&)> on_transaction = {};
};
TaskResult<> scan_log(const Position& from, const Coordinates& to, const LogVisitor& visitor, const Options& options,
                      const TaskContext& context);

// The XA transactions that are prepared, and neither committed nor rolled back.
class PreparedTransactions {
 public:
  void add(Transaction& prepare);
  void forget(const std::string& xid);
  // Searches the server's binlog for one that was prepared before the stream started. Nothing if it is not there.
  TaskResult<std::optional<Content>> take(const Transaction& commit, const Server& server, const Options& options,
                                          TaskContext& context);

 private:
  // Beyond the first, entries are read again; beyond the second, a transaction is searched for.
  static constexpr std::size_t max_bytes = TransactionBuilder::max_kept_bytes;
  static constexpr std::size_t max_count = 10'000;

  TaskResult<> search(const Transaction& commit, const Server& server, const Options& options, TaskContext& context);

  std::map<std::string, Content> contents_;  // by XID
  std::size_t bytes_ = 0;                    // their sum
};

}  // namespace highwater::connect::mysql_source
