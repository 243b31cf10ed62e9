#include "connect/connectors/postgres/source/log_end.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"
#include "connect/connectors/postgres/source/visibility.h"

namespace highwater::connect::postgres_source {

TaskResult<bool> is_flushed(postgres::Connection& connection, Lsn end) {
  HW_ASSIGN(
      const postgres::Rows rows,
      connection.query(fmt::format(
          "SELECT CASE WHEN pg_is_in_recovery() THEN true ELSE pg_current_wal_flush_lsn() - '0/0' >= {} END", end)));
  return rows.flag(0, 0);
}

// Every user sees whether there is a receiver. The time of the last replayed commit is by the primary's clock.
TaskResult<capture::ReplicaStatus> read_standby_status(postgres::Connection& connection) {
  HW_ASSIGN(const postgres::Rows recovery, connection.query("SELECT pg_is_in_recovery()"));
  if (!recovery.flag(0, 0)) return capture::ReplicaStatus{.may_change = false};
  HW_ASSIGN(const postgres::Rows rows,
            connection.query("SELECT EXISTS (SELECT FROM pg_stat_wal_receiver) AND NOT pg_is_wal_replay_paused(), "
                             "pg_last_wal_replay_lsn() >= pg_last_wal_receive_lsn(), "
                             "(extract(epoch FROM now() - pg_last_xact_replay_timestamp()) * 1000)::bigint"));
  capture::ReplicaStatus status{.is_replica = true, .is_running = rows.flag(0, 0)};
  if (!rows.is_null(0, 2)) status.lag_ms = std::max<std::int64_t>(0, rows.integer(0, 2));
  if (status.is_running && rows.flag(0, 1)) status.lag_ms = 0;
  return status;
}

TaskResult<Lsn> LogEnd::read(postgres::Connection& connection) {
  HW_ASSIGN(const postgres::Rows rows,
            connection.query(fmt::format(
                "SELECT {}, {}, CASE WHEN pg_is_in_recovery() THEN 0 ELSE pg_current_wal_flush_lsn() - '0/0' END",
                Visibility::expression, visible_end_expression)));
  const Visibility visibility(rows.text(0, 0));
  const Lsn end = rows.integer(0, 1);
  if (visibility.is_standby()) return end;
  std::uint32_t ended = visibility.ended_transactions();
  if (ended == ended_transactions_) return lsn_;
  if (rows.integer(0, 2) != end) {
    HW_TRY(connection.query("SELECT txid_current()"));
    ++ended;
  }
  ended_transactions_ = ended;
  lsn_ = end;
  return end;
}

}  // namespace highwater::connect::postgres_source
