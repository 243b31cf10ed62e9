// Input: a query of the catalog. It is refused, or its rows can be sent in both formats.
#include "common/foundation/base/check.h"
#include "sql/pgwire/catalog/test_catalog.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {

static void run(ByteView input) {
  using namespace sql::pg;
  TestCatalog catalog;
  catalog.snapshot.add(
      {std::make_shared<sql::Source>(sql::Source{
          .name = "T", .kind = sql::SourceKind::table, .columns = *sql::parse_schema("K INT KEY, V ARRAY<DATE>")})},
      "");
  if (!catalog.run(as_text(input))) return;
  std::string out;
  for (const Format format : {Format::text, Format::binary}) {
    if (!set_formats(catalog.columns, {&format, 1})) continue;
    for (const sql::Row& row : catalog.rows) {
      HW_CHECK(row.size() == catalog.columns.size());
      if (!append_data_row(out, catalog.columns, row)) break;
    }
  }
}

static std::vector<Input> seeds() {
  std::vector<Input> all;
  for (const std::string_view text :
       {"SELECT c.*, CASE relkind WHEN 'r' THEN 1 END FROM pg_class c LEFT JOIN pg_am a "
        "ON a.oid = relam WHERE relname ~ '^t'",
        "SELECT attrelid::regclass, array_agg(attname ORDER BY attnum), count(*) FROM "
        "pg_attribute GROUP BY attrelid HAVING min(attnum) = $2",
        "SELECT row_number() OVER (PARTITION BY x ORDER BY x), (SELECT -x) FROM "
        "unnest(ARRAY[1, $2]) x UNION SELECT 1, NULL ORDER BY 1 LIMIT 2",
        "SELECT DISTINCT $1 || n::text NOT LIKE 'a_', n = ANY('{1}'), "
        "(current_schemas(true))[n] FROM (SELECT * FROM generate_series(1, 3)) s(n)",
        "WITH RECURSIVE r(n) AS (SELECT 1 UNION SELECT n + 1 FROM r WHERE n < 3) SELECT "
        "format('%I %2$L', n, 't'::regclass), ARRAY(SELECT oid FROM pg_am WHERE oid > n) FROM r",
        "SELECT indkey[0], pg_get_indexdef(indexrelid), k.*, set_config('jit', 'off', true) "
        "FROM pg_index, unnest(indkey) WITH ORDINALITY k(a, b)",
        "SELECT to_date('2024 07', 'IYYY IW'), to_timestamp('1 PM', 'HH12 AM'), '{a,\"b\"}'::name[]"})
    all.emplace_back(text.begin(), text.end());
  return all;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
