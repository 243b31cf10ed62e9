#include "sql/pull/entry_reader.h"

#include <doctest/doctest.h>

#include <memory>

#include "sql/formats/internal_format.h"
#include "sql/pull/sort_plan.h"
#include "sql/syntax/parser.h"
#include "sql/types/conversion.h"
#include "streams/operators/query.h"

namespace highwater::sql {
namespace {

// Reads a table with the key K from entries whose timestamp is ten times that.
class StoredTable {
 public:
  StoredTable() {
    catalog_.sources["T"] = table_;
    view_.columns = std::make_shared<StoredColumns>(*table_, table_->columns_of(RecordPart::value));
  }

  // Returns its bytes.
  std::string& add(const Row& value) {
    encode_internal(value, values_.emplace_back());
    return values_.back();
  }

  // The rows that the reader passes on, and its error.
  std::string read(const std::string& text) const {
    const SortPlan sort = plan_sort(*parse_statement({text}).value().query, catalog_).value();
    const PullPlan plan = plan_pull_query(sort.query, catalog_, {}, sort.page).value();
    EntryReader reader(plan, view_);
    std::optional<streams::Error> key_error;
    streams::Serializer keys(*internal_codec(1), key_error);
    std::string rows, error;
    Row row;
    for (std::int32_t number = 0; const std::string& value : values_) {
      std::string key;
      encode_internal({Value::int32(++number)}, key);
      const streams::EntryView entry{.key = key, .value = value};
      const streams::RawEntry raw(entry, keys);
      const streams::Result<bool> found = reader.read({.value = &raw, .timestamp = 10L * number}, row, error);
      if (!found) return rows + found.error().text;
      for (std::size_t i = 0; *found && i < sort.width; ++i)
        rows += value_text(row[i], plan.columns[i].type) + (i + 1 < sort.width ? " " : ";");
    }
    return rows + error;
  }

 private:
  SourcePtr table_ = std::make_shared<Source>(
      Source{.name = "T",
             .kind = SourceKind::table,
             .columns = *parse_schema("V INT, K INT KEY, L ARRAY<MAP<STRING, DOUBLE>>, D DECIMAL(4, 1), S STRING")});
  Catalog catalog_;
  TableView view_;
  std::vector<std::string> values_;
};

TEST_CASE("a scan finds its columns behind skipped ones, and has NULL for those that were added later") {
  StoredTable table;
  const Value list = Value::array({Value::map({Value::string("a"), Value::float64(0.1)}), Value()});
  table.add({Value::int32(-300), list, Value::decimal(serde::Decimal(15, 1)), Value::string("more than 14 bytes")});
  table.add({Value::int32(7)});
  CHECK(table.read("SELECT s, k, s AS again, LEN(s), ROWTIME FROM t") ==
        "more than 14 bytes 1 more than 14 bytes 18 10;null 2 null null 20;");
  CHECK(table.read("SELECT d, v FROM t WHERE v < 0 OR k = 2") == "1.5 -300;null 7;");
}

TEST_CASE("a scan decodes only the columns that it uses, of the rows that it selects") {
  StoredTable table;
  table.add({Value::int32(1), {}, {}, Value::string("whole")});
  table.add({Value::int32(2), {}, {}, Value::string("cut off")}).pop_back();
  CHECK(table.read("SELECT v FROM t") == "1;2;");
  CHECK(table.read("SELECT s FROM t WHERE v = 1") == "whole;");
  CHECK(table.read("SELECT s FROM t") == "whole;a row in a store or an internal topic is corrupt");
}

TEST_CASE("a scan leaves out the rows behind a page, but no tie and no row that could fail") {
  StoredTable table;
  for (const std::int32_t value : {5, 3, 6, 5, 4, 5}) table.add({Value::int32(value)});
  table.add({Value()});
  CHECK(table.read("SELECT k FROM t ORDER BY v LIMIT 2") == "1;2;4;5;");
  CHECK(table.read("SELECT k FROM t ORDER BY v DESC LIMIT 1") == "1;3;7;");
  CHECK(table.read("SELECT k + 0 FROM t ORDER BY v LIMIT 2") == "1;2;3;4;5;6;7;");
}

}  // namespace
}  // namespace highwater::sql
