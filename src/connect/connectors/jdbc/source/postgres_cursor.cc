#include "connect/connectors/jdbc/source/postgres_cursor.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"

namespace highwater::connect::jdbc_source {
namespace {

constexpr std::int64_t max_patience_ms = 30'000;  // three times the highest wal_writer_delay
constexpr std::int64_t max_pause_ms = 32;
// The server collects the result of a FETCH before it sends it, and writes a temporary file beyond work_mem.
constexpr std::size_t fetch_bytes = 2 << 20;
constexpr std::size_t row_overhead_bytes = 48;
constexpr std::size_t max_fetch_growth = 32;  // the first rows may be the smallest

// A number that rises with each transaction that ends, and the end of the log. That is null if all is flushed, and on
// a standby, which has replayed only what its primary had flushed.
constexpr char log_end_query[] = R"(
SELECT txid_snapshot_xmax(snapshot) - (SELECT count(*) FROM txid_snapshot_xip(snapshot)),
       CASE WHEN NOT pg_is_in_recovery() THEN nullif(pg_current_wal_insert_lsn(), pg_current_wal_flush_lsn()) - '0/0' END
FROM txid_current_snapshot() snapshot)";

std::size_t bytes_of(const postgres::Rows& row) {
  std::size_t bytes = row_overhead_bytes;
  for (int i = 0; i < PQnfields(row.native()); ++i) bytes += static_cast<std::size_t>(PQgetlength(row.native(), 0, i));
  return bytes;
}

}  // namespace

TaskResult<> PostgresCursor::check_server(postgres::Connection& connection, const Logger& log) {
  const TaskResult<> shown = connection.execute(fmt::format("SELECT pg_sleep(0); {}", log_end_query));
  if (!shown && shown.error().is_retriable()) return shown;
  sees_log_ = shown.has_value();
  if (!shown)
    log.warn("With synchronous_commit=off, a crash of the server can undo rows that were read: {}", shown.error().text);
  return {};
}

TaskResult<bool> PostgresCursor::open(postgres::Connection& connection, const std::string& sql) {
  HW_TRY(connection.query_one("DECLARE highwater_rows NO SCROLL CURSOR FOR " + sql));
  HW_ASSIGN(first_, connection.query("FETCH 1 FROM highwater_rows"));
  if (first_.size() == 0) first_ = postgres::Rows();
  is_fetching_ = false;
  requested_ = 1;
  received_ = first_ ? 1 : 0;
  bytes_ = first_ ? bytes_of(first_) : 0;
  return received_ > 0;
}

TaskResult<bool> PostgresCursor::await_flush(postgres::Connection& connection) {
  if (!sees_log_) return true;
  HW_ASSIGN(const postgres::Rows now, connection.query(log_end_query));
  // Open transactions and queries write to the log too. That needs no wait while no transaction ends.
  if (now.integer(0, 0) != ended_transactions_ || now.is_null(0, 1)) unflushed_end_ = now.integer(0, 1);
  ended_transactions_ = now.integer(0, 0);
  for (std::int64_t waited_ms = 0; unflushed_end_ != 0;) {
    HW_ASSIGN(const postgres::Rows flushed,
              connection.query(fmt::format("SELECT pg_current_wal_flush_lsn() - '0/0' >= {}", unflushed_end_)));
    if (flushed.flag(0, 0)) break;
    if (waited_ms >= patience_ms_) {
      patience_ms_ = std::min(2 * patience_ms_, max_patience_ms);
      // The commit must not wait for a synchronous standby.
      HW_TRY(connection.execute("SET LOCAL synchronous_commit = off; SELECT txid_current()"));
      ++ended_transactions_;
      return false;
    }
    const std::int64_t pause_ms = std::clamp<std::int64_t>(waited_ms, 1, max_pause_ms);
    HW_TRY(connection.execute(fmt::format("SELECT pg_sleep({} / 1000.0)", pause_ms)));
    waited_ms += pause_ms;
  }
  unflushed_end_ = 0;
  patience_ms_ = min_patience_ms;
  return true;
}

TaskResult<postgres::Rows> PostgresCursor::next(postgres::Connection& connection) {
  if (first_) return std::exchange(first_, postgres::Rows());
  for (;;) {
    if (!is_fetching_ && received_ < requested_) return postgres::Rows();
    if (!is_fetching_) HW_TRY(request_rows(connection));
    HW_ASSIGN(postgres::Rows row, connection.next_result());
    is_fetching_ = static_cast<bool>(row);
    if (!row || row.status() == PGRES_TUPLES_OK) continue;
    if (row.status() != PGRES_SINGLE_TUPLE) return std::unexpected(row.error());
    ++received_;
    bytes_ += bytes_of(row);
    return row;
  }
}

TaskResult<> PostgresCursor::request_rows(postgres::Connection& connection) {
  requested_ = std::clamp<std::size_t>(received_ * fetch_bytes / bytes_, 1, received_ * max_fetch_growth);
  received_ = bytes_ = 0;
  const std::string sql = fmt::format("FETCH {} FROM highwater_rows", requested_);
  if (PQsendQuery(connection.native(), sql.c_str()) == 0 || PQsetSingleRowMode(connection.native()) == 0)
    return connection.lost();
  return connection.flush();
}

}  // namespace highwater::connect::jdbc_source
