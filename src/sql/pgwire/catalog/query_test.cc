#include "sql/pgwire/catalog/query.h"

#include <doctest/doctest.h>

namespace highwater::sql::pg {
namespace {

// The rows, or the error's code.
std::string catalog_answer(const std::string& text, int tables = 2) {
  Snapshot snapshot;
  const Columns columns = *parse_schema("V DECIMAL(9, 2), K INT KEY");
  for (int i = 0; i < tables; ++i)
    snapshot.add(std::make_shared<Source>(Source{.name = "T" + std::to_string(i), .columns = columns}), "User:ann");
  const auto check = [](std::size_t bytes) {
    return bytes < 16 << 20 ? PgResult<void>() : pg_error(sqlstate::out_of_memory, "");
  };
  const PgResult<Table> table =
      run_catalog_query(*PgTokens::read(text, SIZE_MAX), {.snapshot = snapshot, .check = check});
  if (!table) return std::string(table.error().code);
  std::string out;
  for (const Tuple& row : table->rows) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      if (!row[i].is_null()) REQUIRE(encode_value(out, row[i], table->columns[i].type, Format::text));
      out += i + 1 < row.size() ? '|' : ';';
    }
  }
  return out;
}

TEST_CASE("the catalog lists sources and their columns") {
  CHECK(catalog_answer("SELECT oid::regclass, pg_get_userbyid(relowner) FROM pg_class ORDER BY relname DESC") ==
        "t1|ann;t0|ann;");
  CHECK(catalog_answer("SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = "
                       "'public.t0'::regclass") == "k|integer;v|numeric(9,2);");
  CHECK(catalog_answer("SELECT count(*) FROM pg_class c, pg_attribute a WHERE a.attrelid = c.oid", 2000) == "4000;");
  CHECK(catalog_answer("SELECT count(*), max(indrelid) FROM pg_index") == "0|;");
}

TEST_CASE("a query of the catalog that is not understood is an error") {
  CHECK(catalog_answer("SELECT sum(indnatts) FROM pg_index") == "42883");
  CHECK(catalog_answer("SELECT unnest(ARRAY[1]) FROM pg_class") == "0A000");
  CHECK(catalog_answer("SELECT reltuples FROM pg_class") == "42703");
  CHECK(catalog_answer("SELECT * FROM pg_catalog.pg_proc") == "42P01");
  CHECK(catalog_answer("SELECT 1 FROM pg_class RIGHT JOIN pg_am ON true") == "0A000");
  CHECK(catalog_answer("SELECT relname, count(*) FROM pg_class") == "42803");
  CHECK(catalog_answer("SELECT relname = 1 FROM pg_class") == "42804");
  CHECK(catalog_answer("SELECT (SELECT oid FROM pg_class)") == "21000");
}

TEST_CASE("a query of the catalog has limits") {
  CHECK(catalog_answer("SELECT " + std::string(5000, '(')) == "54000");
  std::string chain = "SELECT 1";
  for (int i = 0; i < 5000; ++i) chain += "+1";
  CHECK(catalog_answer(chain) == "54000");
  CHECK(catalog_answer("SELECT 1 FROM generate_series(1, 2000000000)") == "53200");
}

}  // namespace
}  // namespace highwater::sql::pg
