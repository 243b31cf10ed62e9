#include "connect/connectors/postgres/source/collations.h"

#include "common/foundation/base/try.h"

namespace highwater::connect::postgres_source {

// The providers are c (libc), i (ICU) and b (built in, by code points). A database has had one since PostgreSQL 15.
TaskResult<cdc::Collations> read_collations(postgres::Connection& connection, const Options& options) {
  HW_ASSIGN(const postgres::Rows database,
            connection.query("SELECT CASE coalesce(to_json(d) ->> 'datlocprovider', 'c') "
                             "WHEN 'c' THEN datcollate !~ '^(C|POSIX)([.]|$)' WHEN 'b' THEN false ELSE true END "
                             "FROM pg_catalog.pg_database d WHERE datname = current_database()"));
  HW_ASSIGN(const postgres::Rows columns,
            connection.query("SELECT n.nspname, t.relname, a.attname, CASE c.collprovider "
                             "WHEN 'c' THEN c.collcollate !~ '^(C|POSIX)([.]|$)' WHEN 'b' THEN false ELSE true END "
                             "FROM pg_catalog.pg_attribute a JOIN pg_catalog.pg_class t ON t.oid = a.attrelid "
                             "JOIN pg_catalog.pg_namespace n ON n.oid = t.relnamespace "
                             "JOIN pg_catalog.pg_collation c ON c.oid = a.attcollation "
                             "WHERE t.relkind IN ('r', 'p') AND c.collprovider <> 'd' AND NOT a.attisdropped "
                             "AND n.nspname NOT IN ('pg_catalog', 'information_schema') LIMIT 100000"));
  cdc::Collations collations{.by_default = database.flag(0, 0)};
  for (int row = 0; row < columns.size(); ++row) {
    const std::string schema = columns.text(row, 0), table = columns.text(row, 1);
    if (columns.flag(row, 3) != collations.by_default && options.captures(schema, table))
      collations.columns[cdc::Collations::column_key(options.topic_of(schema + "." + table), columns.text(row, 2))] =
          !collations.by_default;
  }
  return collations;
}

}  // namespace highwater::connect::postgres_source
