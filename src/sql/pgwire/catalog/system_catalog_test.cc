#include "sql/pgwire/catalog/system_catalog.h"

#include <doctest/doctest.h>

#include "sql/pgwire/catalog/tables.h"
#include "sql/pgwire/catalog/test_catalog.h"

namespace highwater::sql::pg {
namespace {

// The rows, or the error's code. T0 is a stream, and the others are tables.
std::string catalog_answer(const std::string& text, int sources = 2, std::uint64_t max_steps = 20'000) {
  TestCatalog catalog;
  catalog.max_tokens = SIZE_MAX;
  catalog.max_steps = max_steps;
  const Columns columns = *parse_schema("V DECIMAL(9, 2), K INT KEY");
  for (int i = 0; i < sources; ++i) {
    const SourceKind kind = i == 0 ? SourceKind::stream : SourceKind::table;
    catalog.snapshot.add(
        {std::make_shared<Source>(Source{.name = "T" + std::to_string(i), .kind = kind, .columns = columns})},
        "User:ann");
  }
  if (const PgResult<void> result = catalog.run(text); !result) return std::string(result.error().code);
  std::string out;
  for (const Row& row : catalog.rows) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      if (!row[i].is_null()) REQUIRE(encode_value(out, row[i], catalog.columns[i].type, Format::text));
      out += i + 1 < row.size() ? '|' : ';';
    }
  }
  return out;
}

TEST_CASE("the catalog lists sources with their columns and keys") {
  CHECK(catalog_answer("SELECT oid::regclass::text, pg_get_userbyid(relowner) FROM pg_class WHERE relnamespace = "
                       "'public'::regnamespace ORDER BY relname DESC") == "t1_pkey|ann;t1|ann;t0|ann;");
  CHECK(catalog_answer("SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = "
                       "'public.t0'::regclass") == "k|integer;v|numeric(9,2);");
  CHECK(catalog_answer("SELECT conname, pg_get_constraintdef(oid), conkey FROM pg_constraint") ==
        "t1_pkey|PRIMARY KEY (k)|{1};");
  CHECK(catalog_answer("SELECT indkey, indkey[0], sum(indnatts) OVER () FROM pg_index") == "1|1|1;");
}

TEST_CASE("the steps of a listing grow with the number of sources and no faster") {
  for (const char* listing : {"pg_class c, pg_attribute a WHERE a.attrelid = c.oid AND relkind = 'r' AND attnum = 1",
                              "pg_class c WHERE relkind = 'r' AND (SELECT attname FROM pg_attribute WHERE attrelid = "
                              "c.oid AND attnum <= c.relnatts ORDER BY attnum LIMIT 1) = 'k'"})
    CHECK(catalog_answer(std::string("SELECT count(*) FROM ") + listing + " AND relname LIKE 't%'", 2000, 100'000) ==
          "2000;");
}

TEST_CASE("a query of the catalog has the errors and limits of other pull queries") {
  CHECK(catalog_answer("SELECT absent FROM pg_class") == "42703");
  CHECK(catalog_answer("SELECT * FROM pg_catalog.pg_absent") == "42P01");
  CHECK(catalog_answer("SELECT 'absent'::regclass") == "42P01");
  CHECK(catalog_answer("SELECT " + std::string(5000, '(')).size() == 5);
  CHECK(catalog_answer("SELECT count(*) FROM generate_series(1, 2000000000)").size() == 5);
  CHECK(catalog_answer("WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n FROM r) SELECT count(*) FROM r").size() ==
        5);
}

TEST_CASE("the constructs of catalog queries have PostgreSQL's answers") {
  CHECK(catalog_answer("SELECT 1.50 < ANY('{1.504}'), ARRAY[1.5] = '{1.54}'") == "t|f;");
  CHECK(catalog_answer("WITH RECURSIVE r(n) AS (SELECT 1 UNION SELECT 2 UNION ALL SELECT n + 2 FROM r WHERE n < 4) "
                       "SELECT count(*) FROM r") == "5;");
  CHECK(catalog_answer("SELECT json_build_object('a', json_build_object('b', 1))") == R"({"a" : {"b" : 1}};)");
  CHECK(catalog_answer("SELECT x FROM (SELECT 1 AS x, 2 AS x) q") == "42703");
  CHECK(catalog_answer("SELECT * FROM (SELECT 1 AS x, 2 AS x) q") == "1|2;");
  CHECK(catalog_answer("SELECT DISTINCT tableoid FROM pg_class") == "1259;");
  CHECK(catalog_answer(R"(SELECT '\x5c'::bytea = '\x5c')") == "t;");
  CHECK(catalog_answer("SELECT '''2024-11-03 01:30:00.000000-0330'''::timestamptz = '2024-11-03 05:00Z'") == "t;");
}

TEST_CASE("every table of the catalog can be read") {
  for (const auto& [oid, name] : system_table_names()) {
    CAPTURE(name);
    const std::string rows = catalog_answer("SELECT * FROM " + std::string(name));
    CHECK((rows.empty() || rows.ends_with(';')));
  }
}

}  // namespace
}  // namespace highwater::sql::pg
