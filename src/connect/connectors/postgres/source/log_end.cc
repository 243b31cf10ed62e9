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
