// The rows of one query at a time. With synchronous_commit=off, which any transaction may set, a query sees commits
// that a crash can still undo. A cursor keeps its snapshot while the same connection waits for their flush, and a crash
// ends that connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "connect/connectors/postgres/client/connection.h"

namespace highwater::connect::jdbc_source {

class PostgresCursor {
 public:
  // Call it outside a transaction. If the server refuses what a wait needs, it warns, and no query waits.
  TaskResult<> check_server(postgres::Connection& connection, const Logger& log);
  // It may have reached another server, or one that has crashed.
  void on_new_connection() { ended_transactions_ = 0; }

  // Returns whether the query has rows. The end of the transaction closes the cursor.
  TaskResult<bool> open(postgres::Connection& connection, const std::string& sql);
  // Call it before next(). If it is false, commit, which causes a flush, and query again.
  TaskResult<bool> await_flush(postgres::Connection& connection);
  // One row, or no Rows at the end.
  TaskResult<postgres::Rows> next(postgres::Connection& connection);

 private:
  // By default, the server flushes a commit within this time. It may leave other records unflushed for much longer.
  static constexpr std::int64_t min_patience_ms = 600;

  TaskResult<> request_rows(postgres::Connection& connection);

  bool sees_log_ = true;
  std::int64_t patience_ms_ = min_patience_ms;
  std::int64_t ended_transactions_ = 0;
  std::int64_t unflushed_end_ = 0;  // of their commits in the log; 0 if they are flushed
  postgres::Rows first_;
  bool is_fetching_ = false;
  // Of the last FETCH.
  std::size_t requested_ = 0;
  std::size_t received_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace highwater::connect::jdbc_source
