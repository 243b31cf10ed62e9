#include "connect/connectors/jdbc/source/hidden_rows.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"

namespace highwater::connect::jdbc_source {
namespace {

// The tables behind a query are those that this transaction has locked.
constexpr char secured_query[] = R"(
SELECT string_agg(DISTINCT relation::regclass::text, ', ') FROM pg_locks
WHERE pid = pg_backend_pid() AND relation >= 16384 AND row_security_active(relation))";

// The transaction itself has UTC.
constexpr char zone_query[] = R"(
SELECT reset_val, extract(epoch FROM now())::int8,
       extract(epoch FROM (now() AT TIME ZONE reset_val) - (now() AT TIME ZONE 'UTC'))::int8
FROM pg_settings WHERE name = 'TimeZone')";

}  // namespace

TaskResult<std::string> check_row_security(postgres::Connection& connection) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(secured_query));
  if (rows.is_null(0, 0)) return "";
  return fmt::format("Row-level security on {} may hide rows from the connector's user. To read all, give it BYPASSRLS",
                     rows.text(0, 0));
}

TaskResult<ServerZone> server_zone(postgres::Connection& connection, const Options& options) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(zone_query));
  return ServerZone{rows.text(0, 0), rows.integer(0, 2) - options.zone.offset_at(rows.integer(0, 1) * 1000)};
}

}  // namespace highwater::connect::jdbc_source
