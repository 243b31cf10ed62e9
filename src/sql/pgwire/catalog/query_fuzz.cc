// Input: a query of the catalog. It is refused, or its rows can be sent in both formats.
#include "common/foundation/base/check.h"
#include "sql/pgwire/catalog/query.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {

static void run(ByteView input) {
  using namespace sql::pg;
  const PgResult<PgTokens> tokens = PgTokens::read(as_text(input), 2000);
  if (!tokens) return;
  Snapshot snapshot;
  snapshot.add(std::make_shared<sql::Source>(
                   sql::Source{.name = "T", .columns = *sql::parse_schema("K INT KEY, V ARRAY<DATE>")}),
               "");
  Oid types[] = {oids::unspecified, oids::int4};
  const Parameter values[] = {{"1"}, {"2"}};
  int checks = 0;
  const auto check = [&](std::size_t bytes) {
    return ++checks < 10 && bytes < 8 << 20 ? PgResult<void>() : pg_error(sqlstate::canceled, "");
  };
  PgResult<Table> table = run_catalog_query(*tokens, {snapshot, types, values, false, check});
  if (!table) return;
  std::string out;
  for (const Format format : {Format::text, Format::binary}) {
    HW_CHECK(set_formats(table->columns, {&format, 1}).has_value());
    for (const Tuple& row : table->rows)
      HW_CHECK(row.size() == table->columns.size() && append_data_row(out, table->columns, row));
  }
}

static std::vector<Input> seeds() {
  std::vector<Input> all;
  for (const std::string_view text : {"SELECT c.*, CASE relkind WHEN 'r' THEN 1 END FROM pg_class c LEFT JOIN pg_am a "
                                      "ON a.oid = relam WHERE relname ~ '^t'",
                                      "SELECT attrelid::regclass, array_agg(attname ORDER BY attnum), count(*) FROM "
                                      "pg_attribute GROUP BY attrelid HAVING min(attnum) = $1",
                                      "SELECT row_number() OVER (PARTITION BY x ORDER BY x), (SELECT -x) FROM "
                                      "unnest(ARRAY[1, $2]) x UNION SELECT 1, NULL ORDER BY 1 LIMIT 2",
                                      "SELECT DISTINCT 'a' || n::text NOT LIKE 'a_', n = ANY('{1}'), "
                                      "(current_schemas(true))[n] FROM (SELECT * FROM generate_series(1, 3)) s(n)"})
    all.emplace_back(text.begin(), text.end());
  return all;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
