#include "connect/connectors/mysql/source/table_scan.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/connectors/mysql/client/quoting.h"
#include "connect/connectors/mysql/source/snapshot.h"

namespace highwater::connect::mysql_source {

TaskResult<TableScan> TableScan::open(std::shared_ptr<const Table> table, const Position& streamed, Lock lock,
                                      const Options& options, SourceContext& context) {
  HW_ASSIGN(mysql::Connection rows, open_beside_stream(options, context));
  HW_ASSIGN(mysql::Connection other, open_beside_stream(options, context));
  TableScan scan(std::move(table), std::move(rows));
  for (mysql::Connection* connection : {&scan.connection_, &other}) {
    HW_ASSIGN(const Server server, Server::read(*connection));
    if (server.identity != streamed.server) return scan;
  }
  // It ends with the connection. Without it, an attempt can still succeed.
  if (lock == Lock::yes && !other.execute("FLUSH TABLES WITH READ LOCK")) lock = Lock::no;
  HW_ASSIGN(const bool is_current, scan.begin_view(lock));
  if (!is_current) return scan;
  // A table without transactions is locked from here on.
  const TableId& id = scan.table_->definition().id;
  const auto started = scan.connection_.stream(
      fmt::format("SELECT {} FROM {}", scan.table_->select_list(), mysql::quote_name(id.database, id.table)));
  if (!started) {
    if (waits_for_lock(scan.connection_.last_error_code())) return scan;
    if (started.error().is_retriable()) return std::unexpected(started.error());
    scan.error_ = started.error();
  }
  HW_ASSIGN(const Position end, read_log_end(other));
  scan.end_ = end.at;
  scan.phase_ = Phase::before_query;
  return scan;
}

// False if the view may lack a change before start_.
TaskResult<bool> TableScan::begin_view(Lock lock) {
  const bool has_lock = lock == Lock::yes;
  const bool is_mariadb = connection_.server().is_mariadb();
  HW_ASSIGN(const Position start, read_log_end(connection_));
  start_ = start.at;
  if (is_mariadb) {
    HW_TRY(connection_.execute("SET SESSION idle_transaction_timeout = 0, idle_readonly_transaction_timeout = 0"));
    HW_ASSIGN(const std::set<std::string> prepared, list_prepared(connection_));
    if (!has_lock && !prepared.empty()) return false;
  } else {
    HW_ASSIGN(const std::int64_t unfinished, count_unfinished_commits(connection_));
    if (!has_lock && unfinished > 0) return false;
  }
  HW_TRY(connection_.execute("START TRANSACTION READ ONLY, WITH CONSISTENT SNAPSHOT"));
  if (!is_mariadb || has_lock) return true;
  HW_ASSIGN(const Coordinates view, read_view_position(connection_));
  return view >= start_;
}

std::optional<Coordinates> TableScan::stream_limit() const {
  if (phase_ == Phase::before_query) return start_;
  return phase_ == Phase::in_doubt ? std::optional(end_) : std::nullopt;
}

void TableScan::on_batch(const Position& position, const SourceBatch& batch) {
  const std::vector<Record>& records = batch.records;
  const auto is_other = [&](const Record& record) { return record.topic != table_->events().topic(); };
  if (phase_ == Phase::before_query && position.at > start_) phase_ = Phase::in_doubt;
  if (phase_ == Phase::in_doubt && !error_ && !std::ranges::all_of(records, is_other)) phase_ = Phase::spoiled;
  if (!batch.ends_transaction) return;
  if (phase_ == Phase::before_query && position.at >= start_) phase_ = Phase::in_doubt;
  if (phase_ == Phase::in_doubt && position.at >= end_) phase_ = Phase::ready;
}

void TableScan::on_unlogged_change() {
  if (phase_ == Phase::in_doubt) phase_ = Phase::spoiled;
}

TaskResult<bool> TableScan::read(std::vector<Record>& records, std::vector<std::string>& bad_rows) {
  const std::int64_t now_us = wall_clock_us();
  const Origin origin{.time_us = now_us,
                      .now_us = now_us,
                      .snapshot = Value::string("incremental"),
                      .file = Value::string(end_.file),
                      .position = end_.position};
  for (std::size_t bytes = 0; bytes < batch_bytes; bytes += capture::event_overhead_bytes) {
    HW_ASSIGN(const std::span<const mysql::TextCell> row, connection_.next_row());
    if (row.empty()) return true;
    for (const mysql::TextCell& cell : row) bytes += sizeof(Value) + cell.value_or("").size();
    if (const auto appended = table_->append_read(row, origin, records); !appended)
      bad_rows.push_back(fmt::format("a row of {}: {}", table_->full_name(), appended.error().text));
  }
  return false;
}

}  // namespace highwater::connect::mysql_source
