// Unless MySQL or MariaDB syncs each commit, a query sees commits that a crash can still undo. Once InnoDB's redo log
// is flushed beyond them, they last, also if the binlog loses them. A transaction keeps its snapshot while the same
// connection waits for that, and a crash ends that connection.
#pragma once

#include <cstdint>

#include "connect/connectors/mysql/client/connection.h"

namespace highwater::connect::jdbc_source {

class MysqlRedoLog {
 public:
  static constexpr std::int64_t min_patience_ms = 2000;  // by default, the server flushes every second

  // Returns whether no crash can undo what the open transaction's snapshot sees. If not, end the transaction, which
  // holds up an ALTER TABLE, and begin again. If the server does not show its log, or its flushes, it warns once, and
  // does not wait.
  TaskResult<bool> await_flush(mysql::Connection& connection, const Logger& log);

 private:
  std::int64_t patience_ms_ = min_patience_ms;
  std::int64_t flushed_ = 0;     // where the last wait in vain ended
  std::int64_t overdue_ms_ = 0;  // how long it has waited there, less the server's interval
  bool has_warned_ = false;
};

}  // namespace highwater::connect::jdbc_source
