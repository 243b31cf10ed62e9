// Input: a byte of settings, then statements between NUL bytes. The catalog stays consistent whatever they are.
#include <cstddef>
#include <ranges>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/check.h"
#include "connect/connectors/mysql/schema/catalog.h"
#include "connect/connectors/mysql/schema/table_changes.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {

static void run(ByteView input) {
  using namespace connect::mysql_schema;
  if (input.empty()) return;
  const std::string_view text = as_text(input);
  const auto flag = [&](int bit) { return (text[0] >> bit & 1) != 0; };
  Catalog catalog({.mariadb = flag(0), .version = flag(0) ? 101106 : 80400, .lower_case_table_names = flag(1) ? 1 : 0});
  const Session session{.database = "d",
                        .sql_mode = (flag(2) ? mode_ansi_quotes | mode_oracle : 0) |
                                    (flag(3) ? mode_no_backslash_escapes | mode_real_as_float : 0),
                        .explicit_defaults_for_timestamp = !flag(4)};
  for (const auto statement : std::views::split(text.substr(1), '\0')) {
    const auto before = catalog.tables();
    const Result<Effect> effect = catalog.apply(std::string_view(statement), session);
    if (!effect) {
      HW_CHECK(!effect.error().text.empty() && catalog.tables() == before);
      continue;
    }
    for (const Effect::Unknown& unknown : effect->unknown) HW_CHECK(!unknown.cause.empty());
    HW_CHECK(table_changes_value(effect->changes, Comments::include).size() == effect->changes.size());
  }
  for (const auto& table : catalog.tables()) {
    HW_CHECK(catalog.find(table->id) == table && !table->columns.empty());
    for (std::size_t i = 0; i < table->columns.size(); ++i) HW_CHECK(table->find(table->columns[i].name) == i);
    for (const std::string& name : table->key) HW_CHECK(!table->columns[table->find(name).value()].nullable);
  }
}

static std::vector<Input> seeds() {
  const std::string table =
      "CREATE TABLE t (a SERIAL, b ENUM('x''', 0x41) CHARSET latin1 DEFAULT _utf8'x' 'y', c TIMESTAMP(3), `d` NCHAR "
      "VARYING(9) NOT NULL, e DEC(4,1) ZEROFILL DEFAULT -1e3 /*!80023 INVISIBLE */, UNIQUE k (d(2), (a + 1)), FOREIGN "
      "KEY (e) REFERENCES u (e)) COLLATE=utf8mb4_bin PARTITION BY HASH (a)";
  std::vector<Input> all;
  for (const std::string_view statement : {
           "ALTER TABLE t CHANGE a b INT FIRST, RENAME COLUMN b TO a, ADD IF NOT EXISTS f JSON AFTER a, DROP KEY k",
           "ALTER TABLE d.t CONVERT TO CHARSET binary, ALTER c SET DEFAULT now(), ADD SYSTEM VERSIONING, RENAME TO u",
           "ALTER TABLE t ADD PERIOD FOR p (c, e), ADD PRIMARY KEY (a, p WITHOUT OVERLAPS) USING HASH",
           "SET STATEMENT x=1 FOR ALTER TABLE t EXCHANGE PARTITION p WITH TABLE u -- c",
           "RENAME TABLE t TO u, u TO e.v",
           "CREATE OR REPLACE TABLE u (LIKE t)",
           "CREATE UNIQUE INDEX i ON t (d DESC)",
           "CREATE OR REPLACE DATABASE d CHARACTER SET = 'ucs2'",
           "CREATE SEQUENCE s",
           "DROP TABLE IF EXISTS t, \"u\" # c",
           "DELETE a.* FROM (t a JOIN u USING (x)), (SELECT 1) b WHERE 1",
           "XA COMMIT X'61',X'',1 ONE PHASE",
       }) {
    for (const char settings : {'\x00', '\x1f'}) {
      const std::string text = settings + table + '\0' + std::string(statement);
      all.emplace_back(text.begin(), text.end());
    }
  }
  return all;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
