#include "connect/connectors/jdbc/source/hidden_rows.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"
#include "connect/connectors/postgres/catalog/locks.h"

namespace highwater::connect::jdbc_source {
namespace {

// The transaction itself has UTC.
constexpr char zone_query[] = R"(
SELECT reset_val, extract(epoch FROM now())::int8,
       extract(epoch FROM (now() AT TIME ZONE reset_val) - (now() AT TIME ZONE 'UTC'))::int8
FROM pg_settings WHERE name = 'TimeZone')";

}  // namespace

TaskResult<std::string> check_row_security(postgres::Connection& connection) {
  HW_ASSIGN(const std::string secured, postgres_catalog::list_secured_relations(connection));
  if (secured.empty()) return "";
  return fmt::format(
      "Row-level security on {} may hide rows from the connector's user. To read all rows, give the user BYPASSRLS",
      secured);
}

TaskResult<ServerZone> server_zone(postgres::Connection& connection, const Options& options) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(zone_query));
  return ServerZone{rows.text(0, 0), rows.integer(0, 2) - options.zone.offset_at(rows.integer(0, 1) * 1000)};
}

}  // namespace highwater::connect::jdbc_source
