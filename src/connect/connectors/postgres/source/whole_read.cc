#include "connect/connectors/postgres/source/whole_read.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"
#include "connect/connectors/postgres/source/log_end.h"

namespace highwater::connect::postgres_source {
namespace {

constexpr int max_snapshot_attempts = 20;
constexpr Milliseconds row_wait{10};  // the stream waits too

// A standby does not list its running transactions, so only its position tells what a snapshot sees.
TaskResult<std::optional<ReadPoint>> take_snapshot(postgres::Connection& connection) {
  for (int attempt = 0; attempt < max_snapshot_attempts; ++attempt) {
    HW_ASSIGN(const postgres::Rows before, connection.query(fmt::format("SELECT {}", visible_end_expression)));
    HW_ASSIGN(const postgres::Rows begun,
              connection.query(fmt::format("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT {}, {}",
                                           Visibility::expression, visible_end_expression)));
    ReadPoint point{begun.text(0, 0), begun.integer(0, 1)};
    if (!Visibility(point.visibility).is_standby() || point.end == before.integer(0, 0)) return point;
    HW_TRY(connection.execute("ROLLBACK"));
  }
  return std::nullopt;
}

}  // namespace

TaskResult<std::optional<WholeRead>> WholeRead::begin(postgres::Connection connection, Table table,
                                                      const std::string& query) {
  HW_TRY(connection.execute(postgres::no_timeouts(connection, postgres::Scope::session) +
                            "SET row_security = off; SET lock_timeout = 1000"));
  HW_ASSIGN(std::optional<ReadPoint> point, take_snapshot(connection));
  if (!point) return std::nullopt;
  HW_TRY(connection.execute(fmt::format("COPY ({}) TO STDOUT", query)));
  return WholeRead(std::move(connection), std::move(table), std::move(*point));
}

TaskResult<bool> WholeRead::read(std::vector<Record>& records, std::vector<std::string>& bad_rows) {
  const Origin origin = Origin::incremental(point_.end);
  std::string buffer;
  Tuple cells;
  for (std::size_t bytes = 0; bytes < capture::batch_bytes;) {
    HW_ASSIGN(const auto data, connection_.read_copy(row_wait));
    if (data.bytes.empty()) return data.is_end;
    bytes += data.bytes.size() + capture::event_overhead_bytes;
    parse_copy_row(data.bytes, buffer, cells);
    if (const auto appended = table_.append_events({.after = &cells}, origin, records); !appended)
      bad_rows.push_back(fmt::format("a row of {}: {}", table_.full_name(), appended.error().text));
  }
  return false;
}

}  // namespace highwater::connect::postgres_source
