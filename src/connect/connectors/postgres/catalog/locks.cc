#include "connect/connectors/postgres/catalog/locks.h"

#include <fmt/core.h>
#include <fmt/ranges.h>

#include "common/foundation/base/try.h"

namespace highwater::connect::postgres_catalog {
namespace {

// Both keys of a shared advisory lock.
constexpr int reader_mark = 0x48574a53;

constexpr std::string_view writers_query = R"(
SELECT virtualtransaction FROM pg_locks WHERE mode = 'RowExclusiveLock' AND granted AND relation = ANY ('{{{}}}')
   AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))";

// The relations behind a query, a view or a partitioned table are those that this transaction has locked. Sessions
// without a user are the server's own. A prepared transaction has no process, and cannot write any further.
constexpr std::string_view transactions_query = R"(
WITH locks AS (SELECT * FROM pg_locks WHERE mode <> 'SIReadLock'),
     own AS (SELECT relation FROM locks WHERE pid = pg_backend_pid() AND relation >= 16384),
     watched AS (SELECT relation FROM own UNION ALL
                 SELECT seqrelid FROM pg_sequence WHERE {1} AND NOT EXISTS (
                   SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = seqrelid
                          AND deptype IN ('a', 'i') AND refobjid NOT IN (SELECT relation FROM own))),
     others AS (
       SELECT virtualtransaction, pid, bool_or(locktype = 'virtualxid') AS is_running,
              bool_or(mode = 'RowExclusiveLock' AND relation IN (SELECT relation FROM watched)
                      AND database = (SELECT oid FROM pg_database WHERE datname = current_database())) AS writes
       FROM locks GROUP BY 1, 2
       HAVING NOT bool_or(locktype = 'advisory' AND classid = {0} AND objid = {0}))
SELECT virtualtransaction, pid, writes FROM others LEFT JOIN pg_stat_activity activity USING (pid)
WHERE writes OR is_running AND (activity.pid IS NULL OR datname = current_database() AND usesysid IS NOT NULL
                                                        AND application_name <> 'pg_dump'))";

}  // namespace

TaskResult<std::set<std::string>> list_writers(postgres::Connection& connection, std::span<const Oid> tables) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(writers_query, fmt::join(tables, ","))));
  return map_rows<std::set>(rows, [&](int row) { return rows.text(row, 0); });
}

std::string mark_as_reader() { return fmt::format("pg_advisory_xact_lock_shared({0}, {0})", reader_mark); }

TaskResult<std::vector<Transaction>> list_transactions(postgres::Connection& connection, Sequences sequences) {
  HW_ASSIGN(const postgres::Rows rows,
            connection.query(fmt::format(transactions_query, reader_mark, sequences == Sequences::count_as_writes)));
  return map_rows(rows, [&](int row) { return Transaction{rows.text(row, 0), rows.text(row, 1), rows.flag(row, 2)}; });
}

}  // namespace highwater::connect::postgres_catalog
