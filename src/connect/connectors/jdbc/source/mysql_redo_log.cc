#include "connect/connectors/jdbc/source/mysql_redo_log.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/connectors/mysql/catalog/catalog.h"

namespace highwater::connect::jdbc_source {
namespace {

constexpr std::int64_t min_redo_pause_ms = 10;
constexpr std::int64_t max_redo_pause_ms = 100;
constexpr std::int64_t max_redo_patience_ms = 30'000;
// Beyond it, the position is taken not to follow the flushes, as on a server with another kind of storage.
constexpr std::int64_t max_overdue_ms = 20'000;
// MySQL shows copies of the positions, which a thread of the server renews every 10 ms.
constexpr std::int64_t mysql_status_delay_ms = 100;

// Both are 0 if the server does not show them, as MySQL before 8.0.30.
struct RedoPositions {
  std::int64_t end = 0;
  std::int64_t flushed = 0;
};

TaskResult<RedoPositions> redo_positions_after(std::int64_t pause_ms, mysql::Connection& connection) {
  TaskResult<mysql::Rows> rows;
  if (pause_ms > 0) rows = connection.query(fmt::format("SELECT SLEEP({} / 1000)", pause_ms));
  if (rows) {
    rows = connection.query(
        "SHOW GLOBAL STATUS WHERE Variable_name IN ('Innodb_lsn_current', 'Innodb_lsn_flushed', "
        "'Innodb_redo_log_current_lsn', 'Innodb_redo_log_flushed_to_disk_lsn')");
  }
  if (!rows && rows.error().is_retriable()) return std::unexpected(rows.error());
  RedoPositions positions;
  for (int row = 0; rows && row < rows->size(); ++row)
    (rows->text(row, 0).contains("flushed") ? positions.flushed : positions.end) = rows->integer(row, 1);
  return positions.end > 0 && positions.flushed > 0 ? positions : RedoPositions();
}

TaskResult<std::int64_t> flush_interval_ms(mysql::Connection& connection) {
  const auto rows = connection.query("SELECT @@innodb_flush_log_at_timeout");
  if (!rows && rows.error().is_retriable()) return std::unexpected(rows.error());
  return rows ? rows->integer(0, 0) * 1000 : 1000;
}

}  // namespace

TaskResult<bool> MysqlRedoLog::await_flush(mysql::Connection& connection, const Logger& log) {
  // The settings can change at any time.
  HW_ASSIGN(const std::string unsynced, mysql_catalog::describe_unsynced_commits(connection));
  if (unsynced.empty()) return true;
  HW_ASSIGN(RedoPositions now,
            redo_positions_after(connection.server().is_mysql_since(80030) ? mysql_status_delay_ms : 0, connection));
  const std::int64_t end = now.end;
  const auto is_shown = [&] { return now.flushed > 0 && (now.flushed != flushed_ || overdue_ms_ < max_overdue_ms); };
  for (std::int64_t waited_ms = 0; is_shown() && now.flushed < end;) {
    if (waited_ms >= patience_ms_) {
      if (std::exchange(flushed_, now.flushed) != now.flushed) {
        HW_ASSIGN(const std::int64_t interval_ms, flush_interval_ms(connection));
        overdue_ms_ = -interval_ms;
      }
      overdue_ms_ += waited_ms;
      patience_ms_ = std::min(2 * patience_ms_, max_redo_patience_ms);
      return false;
    }
    const std::int64_t pause_ms = std::clamp(waited_ms, min_redo_pause_ms, max_redo_pause_ms);
    HW_ASSIGN(now, redo_positions_after(pause_ms, connection));
    waited_ms += pause_ms;
  }
  if (!is_shown() && !std::exchange(has_warned_, true)) log.warn("{}", unsynced);
  patience_ms_ = min_patience_ms;
  return true;
}

}  // namespace highwater::connect::jdbc_source
