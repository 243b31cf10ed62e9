#include "connect/connectors/jdbc/source/hidden_rows.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"

namespace highwater::connect::jdbc_source {
namespace {

// The transaction itself has UTC.
constexpr char zone_query[] = R"(
SELECT reset_val, extract(epoch FROM now())::int8,
       extract(epoch FROM (now() AT TIME ZONE reset_val) - (now() AT TIME ZONE 'UTC'))::int8
FROM pg_settings WHERE name = 'TimeZone')";

// The relations behind a query or view are those that this transaction has locked. The role 0 is PUBLIC.
constexpr char secured_query[] = R"(
SELECT string_agg(DISTINCT relation::regclass::text, ', '), quote_ident(current_user) FROM pg_locks
WHERE pid = pg_backend_pid() AND relation >= 16384 AND row_security_active(relation) AND NOT EXISTS (
  SELECT FROM pg_policy, unnest(polroles) grantee WHERE polrelid = relation AND polcmd IN ('r', '*') AND polpermissive
  AND CASE WHEN grantee <> 0 THEN pg_has_role(grantee, 'USAGE')
           ELSE pg_get_expr(polqual, polrelid) = 'true' AND NOT EXISTS (
             SELECT FROM pg_policy WHERE polrelid = relation AND polcmd IN ('r', '*') AND NOT polpermissive) END))";

// The column's own sequence. Without one, as in a view, those of the locked tables' columns of its name.
constexpr char cached_query[] = R"(
WITH columns AS (SELECT attrelid, attnum FROM pg_attribute WHERE {0} = 0 AND attname = {1} AND attrelid IN (
                   SELECT relation FROM pg_locks WHERE pid = pg_backend_pid() AND relation >= 16384))
SELECT seqrelid::regclass, seqcache FROM pg_sequence WHERE seqcache > 1 AND (seqrelid = {0}::oid OR seqrelid IN (
  SELECT objid FROM columns JOIN pg_depend ON (refobjid, refobjsubid) = (attrelid, attnum)
  WHERE classid = 'pg_class'::regclass AND deptype = 'i'
  UNION ALL
  SELECT refobjid FROM columns JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
         JOIN pg_depend ON classid = 'pg_attrdef'::regclass AND objid = pg_attrdef.oid)))";

}  // namespace

TaskResult<> check_row_security(postgres::Connection& connection, const std::string& relation) {
  HW_ASSIGN(const postgres::Rows secured, connection.query(secured_query));
  if (secured.is_null(0, 0)) return {};
  // Behind a view, the policies are those of its owner. Only the server knows whether any applies.
  const auto read = connection.execute(
      fmt::format("SET LOCAL row_security = off; SELECT FROM {} LIMIT 0; SET LOCAL row_security = on", relation));
  if (read || read.error().sql_state != postgres::sql_states::insufficient_privilege) return read;
  return fatal(fmt::format(
      "row-level security on {0} hides rows from the user {1}. To read all rows, run ALTER ROLE {1} BYPASSRLS. To "
      "read some, run CREATE POLICY NAME ON TABLE FOR SELECT TO {1} USING (CONDITION). Then restart the connector",
      secured.text(0, 0), secured.text(0, 1)));
}

TaskResult<> check_sequence_cache(postgres::Connection& connection, const ResultColumn& id_column) {
  HW_ASSIGN(const postgres::Rows cached,
            connection.query(fmt::format(cached_query, id_column.sequence, postgres::quote_text(id_column.name))));
  if (cached.size() == 0) return {};
  return fatal(fmt::format(
      "the sequence {0} has CACHE {1}, so sessions write ids out of order, and rows would be missed. Run ALTER "
      "SEQUENCE {0} CACHE 1 and restart the connector, or use a mode with timestamps",
      cached.text(0, 0), cached.text(0, 1)));
}

TaskResult<ServerZone> server_zone(postgres::Connection& connection, const Options& options) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(zone_query));
  return ServerZone{rows.text(0, 0), rows.integer(0, 2) - options.zone.offset_at(rows.integer(0, 1) * 1000)};
}

}  // namespace highwater::connect::jdbc_source
