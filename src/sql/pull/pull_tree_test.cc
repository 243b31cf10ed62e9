#include "sql/pull/pull_tree.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>

#include "sql/syntax/parser.h"
#include "sql/types/conversion.h"

namespace highwater::sql {
namespace {

class MemoryFile final : public SpillFile {
 public:
  SqlResult<void> append(std::string_view bytes) override {
    content_ += bytes;
    return {};
  }
  SqlResult<void> read(std::uint64_t offset, std::span<char> out) override {
    REQUIRE(content_.copy(out.data(), out.size(), offset) == out.size());
    return {};
  }

 private:
  std::string content_;
};

// Tables with the columns K and V, where V is K % 3, or NULL instead of 0.
class MemoryHost final : public PullHost {
 public:
  MemoryHost() {
    for (const auto& [name, size] : sizes) {
      catalog_.sources[name] = std::make_shared<Source>(
          Source{.name = name, .kind = SourceKind::table, .columns = *parse_schema("K INT KEY, V INT")});
    }
  }

  // The rows, or the error. No row may come before an error.
  std::string run(const std::string& text, ScanPolicy policy = {}) {
    auto planned = plan_pull_tree(*parse_statement({text}).value().query, catalog_, {}, policy);
    if (!planned) return planned.error().text;
    tree = std::move(*planned);
    std::string rows;
    PullState state(*this, max_steps, max_bytes);
    visited = peak = 0;
    tree.rows(state, [&](RowView row) {
      for (std::size_t i = 0; i < row.size(); ++i)
        rows += value_text(row[i], tree.columns[i].type) + (i + 1 < row.size() ? " " : ";");
      return true;
    });
    CHECK(held_ == 0);
    return state.is_ok() ? rows : rows + state.result().error().text;
  }

  SqlResult<void> read(std::size_t scan, const RowVisitor& visit) override {
    const PullPlan& plan = tree.scans.at(scan);
    for (int key = 0; key < sizes.at(plan.table->name) && tick(); ++key) {
      if (plan.table->name == broken && key == 2) return unavailable("A partition is missing.");
      const Row stored{Value::int64(key), {}, {}, Value::int32(key), key % 3 == 0 ? Value() : Value::int32(key % 3)};
      std::string error;
      ++visited;
      if (plan.where && !plan.where.test(stored, error)) continue;
      Row row;
      for (const BoundExpr& column : plan.select) row.push_back(column.evaluate(stored, error));
      if (!visit(row)) break;
    }
    return {};
  }
  bool tick() override { return visited < patience; }
  bool resize(std::size_t bytes) override {
    peak = std::max(peak, held_ = bytes);
    return bytes <= budget;
  }
  SqlResult<SpillFilePtr> open_spill_file() override {
    if (++files > max_files) return unavailable("The disk is full.");
    return std::make_unique<MemoryFile>();
  }

  const std::map<std::string, int> sizes{{"SMALL", 4}, {"LARGE", 3000}, {"NONE", 0}};
  std::string broken;
  std::size_t budget = SIZE_MAX;
  std::size_t patience = SIZE_MAX;
  std::uint64_t max_steps = max_pull_steps;
  std::size_t max_bytes = max_pull_bytes;
  std::size_t max_files = SIZE_MAX;
  std::size_t files = 0;
  PullTree tree;
  std::size_t visited = 0;
  std::size_t peak = 0;

 private:
  Catalog catalog_;
  std::size_t held_ = 0;
};

TEST_CASE("a pull query has a group for NULL, and one row without GROUP BY") {
  MemoryHost host;
  CHECK(host.run("SELECT v, COUNT(*), MAX(k) FROM small GROUP BY v ORDER BY v") == "1 1 1;2 1 2;null 2 3;");
  CHECK(host.run("SELECT COUNT(*), COUNT(DISTINCT v), COUNT(*) FILTER (WHERE k < 5) FROM large") == "3000 2 5;");
  CHECK(host.run("SELECT COUNT(*), MIN(v) FROM none") == "0 null;");
  CHECK(host.run("SELECT v FROM none GROUP BY v").empty());
}

TEST_CASE("a pull query has windows, arrays and the timestamps of rows") {
  MemoryHost host;
  const std::string timed = "WITH t AS (SELECT FROM_UNIXTIME(k * 1000) AS moment FROM small) ";
  CHECK(host.run(timed + "SELECT UNIX_TIMESTAMP(window_start), COUNT(*) FROM HOP(t, moment, INTERVAL '2' SECOND, "
                         "INTERVAL '4' SECOND) GROUP BY window_start ORDER BY 1") == "-2000 2;0 4;2000 2;");
  CHECK(host.run(timed + "SELECT COUNT(*) FROM t GROUP BY TUMBLE(moment, INTERVAL '3' SECOND) ORDER BY 1") == "1;3;");
  CHECK(host.run("SELECT SUM(e) FROM small CROSS JOIN UNNEST(ARRAY[k, 10]) AS u (e)") == "46;");
  CHECK(host.run("SELECT UNNEST(ARRAY[k, 10]) FROM small WHERE k = 1") == "1;10;");
  CHECK(host.run("SELECT COUNT_DISTINCT(v) OVER (ORDER BY k) FROM small").contains("cannot have COUNT_DISTINCT"));
  CHECK(host.run("SELECT l.k FROM large l JOIN small FOR SYSTEM_TIME AS OF l.ROWTIME s ON l.k = s.k")
            .contains("only the current rows"));
  CHECK(host.run("SELECT MAX(ROWTIME) FROM (SELECT v FROM small)") == "3;");
  CHECK(host.run("SELECT ROWTIME FROM (SELECT COUNT(*) FROM small)").contains("has no ROWTIME"));
}

TEST_CASE("the owner of a table filters its rows, looks up keys, and sends only the used columns") {
  MemoryHost host;
  CHECK(host.run("SELECT l.v FROM large l JOIN small s ON l.k = s.k + 1 WHERE s.k = 1 AND l.k > 0") == "2;");
  REQUIRE(host.tree.scans.size() == 2);
  CHECK(host.tree.scans[0].where);
  CHECK(host.tree.scans[1].keys.value().size() == 1);
  CHECK(schema_text(host.tree.scans[1].columns) == "`K` INTEGER");
  CHECK(host.run("SELECT COUNT(*) FROM small", {.allows_table_scan = false}).contains("needs a table scan"));
  CHECK(host.run("SELECT COUNT(*) FROM small WHERE k IN (1, 9)", {.allows_table_scan = false}) == "1;");
}

TEST_CASE("a pull query holds only its groups, its page, and the side of a join that is right or small") {
  MemoryHost host;
  host.budget = 4000;
  CHECK(host.run("SELECT COUNT(*) FROM large l JOIN small s ON l.v = s.v") == "2000;");
  CHECK(host.run("SELECT COUNT(*) FROM small s LEFT JOIN large l ON l.v = s.v WHERE s.k IN (0, 1)") == "1001;");
  CHECK(host.run("SELECT l.k FROM large l, small s ORDER BY 1 DESC LIMIT 2 OFFSET 3") == "2999;2998;");
  CHECK(host.run("SELECT SUM(k) FROM (SELECT k FROM large LIMIT 3)") == "3;");
  CHECK(host.visited == 3);
  for (const char* text :
       {"SELECT k FROM large GROUP BY k", "SELECT COUNT(DISTINCT k) FROM large", "SELECT COLLECT_LIST(k) FROM large",
        "SELECT l.k FROM large l, small s ORDER BY 1", "SELECT s.k FROM small s LEFT JOIN large l ON l.v = s.v",
        "SELECT ROW_NUMBER() OVER (ORDER BY k) FROM large"}) {
    CAPTURE(text);
    CHECK(host.run(text).starts_with("The rows to group, join or sort exceed"));
    CHECK(host.peak < 2 * host.budget);
  }
}

TEST_CASE("a pull query with little memory sorts in a file, and holds the smaller side of a join") {
  MemoryHost host;
  for (const std::string text :
       {"SELECT l.k, l.v, CAST(l.k AS STRING) FROM large l, small s WHERE s.k = 1 ORDER BY 2 DESC, 3",
        "SELECT l.k FROM large l, small s ORDER BY 1 DESC LIMIT 2000 OFFSET 7",
        "SELECT s.k, l.k FROM small s JOIN large l ON l.v = s.v AND l.k > s.k ORDER BY 1, 2",
        "SELECT s.k, l.k FROM small s LEFT JOIN large l ON l.v = s.v ORDER BY 1, 2",
        "SELECT s.k, l.k FROM small s FULL JOIN large l ON l.k = s.k - 1 ORDER BY 1, 2"}) {
    CAPTURE(text);
    host.max_bytes = max_pull_bytes;
    const std::string expected = host.run(text);
    const std::size_t files = host.files;
    host.max_bytes = 40'000;
    CHECK(host.run(text) == expected);
    CHECK(expected.size() > 5000);
    CHECK(host.files == files + 1);
  }
  CHECK(host.run("SELECT COUNT(*) FROM large a JOIN large b ON a.k = b.k").starts_with("The rows to group, join"));
  host.max_files = 0;
  CHECK(host.run("SELECT l.k FROM large l, small s ORDER BY 1") == "The disk is full.");
}

TEST_CASE("a client of PostgreSQL gets a short range in one of several key columns by lookups") {
  Catalog catalog;
  catalog.sources["T"] = std::make_shared<Source>(
      Source{.name = "T", .kind = SourceKind::table, .columns = *parse_schema("K INT KEY, L INT KEY, V INT")});
  const auto keys_of = [&](const std::string& condition) {
    Query query = *parse_statement({"SELECT v FROM t WHERE l = 1 AND (" + condition + ")"}).value().query;
    query.session_zone = "UTC";
    return plan_pull_query(query, catalog).value().keys.value_or(std::vector<Row>()).size();
  };
  CHECK(keys_of("k BETWEEN 10 AND 20") == 11);
  CHECK(keys_of("k >= -5 AND v > 0 AND 5 >= k AND k <= 100") == 11);
  CHECK(keys_of("k BETWEEN 2147483646 AND 2147483647") == 2);
  for (const char* scanned :
       {"k NOT BETWEEN 10 AND 20", "k BETWEEN 1 AND 1000000", "k > 1", "k BETWEEN 0 AND 4294967300",
        "k BETWEEN 1 AND v", "k BETWEEN 1 AND 2.5", "k BETWEEN 1 AND 2 OR v = 1"})
    CHECK_MESSAGE(keys_of(scanned) == 0, scanned);
}

TEST_CASE("a pull query joins by equalities wherever they are written") {
  MemoryHost host;
  host.max_steps = 20'000;
  CHECK(host.run("SELECT COUNT(*) FROM large a, large b, large c WHERE a.k = c.k AND b.k = c.k") == "3000;");
  CHECK(host.run("SELECT COUNT(*) FROM large a, large b WHERE a.k = b.k AND a.v = 1 OR b.k = a.k AND b.v = 2") ==
        "2000;");
  CHECK(host.run("SELECT COUNT(*) FROM small a, small b WHERE a.k = b.k OR a.v = 1") == "7;");
}

TEST_CASE("a correlated subquery reads the outer rows once, and its plan has a limit") {
  MemoryHost host;
  CHECK(host.run("SELECT (SELECT COUNT(*) FROM small WHERE k < o.v) FROM small o ORDER BY k") == "0;1;2;0;");
  CHECK(host.visited == 8);
  std::string text = "SELECT k FROM small";
  for (int level = 0; level < 15; ++level)
    text = "SELECT (SELECT MAX(k) FROM small WHERE k <= o.k) AS k FROM (" + text + ") o";
  CHECK(host.run(text).contains("too complex"));
}

TEST_CASE("an aggregate keeps many pages of values in order") {
  MemoryHost host;
  CHECK(host.run("SELECT MEDIAN(k * 7 % 3000), ARRAY_AGG(k * 7 % 3000 ORDER BY k * 7 % 3000) = "
                 "COALESCE(GENERATE_SERIES(0, 2999)) FROM large") == "1499.5 true;");
}

TEST_CASE("a pull query computes nothing from a table that it has not read completely") {
  for (const char* text :
       {"SELECT COUNT(*) FROM large", "SELECT s.k FROM small s LEFT JOIN large l ON l.k = s.k",
        "SELECT s.k FROM large l RIGHT JOIN small s ON l.k = s.k + 9", "SELECT l.k FROM large l, small s ORDER BY 1",
        "SELECT ROW_NUMBER() OVER (ORDER BY k) FROM large"}) {
    CAPTURE(text);
    MemoryHost host;
    host.broken = "LARGE";
    CHECK(host.run(text) == "A partition is missing.");
    host.broken.clear();
    host.patience = 6;
    CHECK(host.run(text) == "The query was closed.");
  }
}

TEST_CASE("a pull query ends at its limit of work, and at an expression that fails") {
  MemoryHost host;
  host.max_steps = 10'000;
  CHECK(host.run("SELECT COUNT(*) FROM large a JOIN large b ON a.k < b.k").starts_with("A pull query may produce or"));
  CHECK(host.run("SELECT MAX(k) OVER (ORDER BY k ROWS BETWEEN 9 PRECEDING AND CURRENT ROW) FROM large")
            .starts_with("A pull query may produce or"));
  CHECK(host.run("SELECT SUM(6 / k) FROM small") == "Division by zero.");
  CHECK(host.run("SELECT SUM(COALESCE(k, 6 / k)) FROM small") == "6;");
}

}  // namespace
}  // namespace highwater::sql
