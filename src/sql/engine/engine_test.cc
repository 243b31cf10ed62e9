#include "sql/engine/engine.h"

#include <doctest/doctest.h>
#include <fmt/core.h>

#include <ostream>

#include "sql/syntax/parser.h"

namespace highwater::sql {
namespace {

struct EngineFixture final : Environment {
  SqlResult<std::optional<TopicSettings>> describe_topic(const std::string&) override { return topic; }
  SqlResult<void> create_topic(const std::string&, const TopicSettings&) override { return {}; }
  RegistryPtr registry() override { return nullptr; }

  SqlResult<Command> prepare(const std::string& text) {
    HW_ASSIGN(const Statement statement, parse_statement({text}));
    return engine.prepare(statement, {}, *this);
  }

  // The error, or "ok".
  std::string run(const std::string& text) {
    const SqlResult<Command> command = prepare(text);
    const SqlResult<Applied> applied = command ? engine.apply(*command) : std::unexpected(command.error());
    return applied ? "ok" : applied.error().text;
  }

  Engine engine;
  TopicSettings topic;
};

std::string stream_named(const std::string& name) {
  return fmt::format("CREATE STREAM {} (k INT KEY, v INT) WITH (kafka_topic='s', value_format='JSON');", name);
}

}  // namespace

TEST_CASE("the catalog has maxima, but a longer log replays") {
  EngineFixture fixture;
  Command stream = fixture.prepare(stream_named("s")).value();
  for (std::size_t i = 0; i <= max_sources; ++i) {
    const auto source = std::make_shared<Source>(*stream.source);
    source->name = fmt::format("S{}", i);
    REQUIRE(fixture.engine.apply({.statement = fmt::format("CREATE STREAM S{};", i), .source = source}));
  }
  CHECK(fixture.run(stream_named("more")).contains("at most 10000 streams and tables"));
  CHECK(fixture.run("ALTER STREAM s0 ADD COLUMN w INT;") == "ok");
  fixture.engine = {};
  for (std::size_t i = 0; i < max_custom_types; ++i)
    REQUIRE(fixture.engine.apply({fmt::format("CREATE TYPE t{} AS INT;", i)}));
  CHECK(fixture.run("CREATE TYPE more AS INT;").contains("at most 10000 custom types"));
  for (std::size_t i = 0; i < max_defined_functions; ++i)
    REQUIRE(fixture.engine.apply({fmt::format("CREATE FUNCTION f{}() RETURNS INT RETURN 1;", i)}));
  CHECK(fixture.run("CREATE FUNCTION more() RETURNS INT RETURN 1;").contains("at most 1000 defined functions"));
  CHECK(fixture.run("CREATE OR REPLACE FUNCTION f0() RETURNS INT RETURN 2;") == "ok");
}

TEST_CASE("a replacement in place keeps the layout of a view's state, and a rebuild ends it") {
  EngineFixture fixture;
  REQUIRE(fixture.run(stream_named("s")) == "ok");
  const auto view = [](const char* more) {
    return fmt::format("CREATE OR REPLACE MATERIALIZED VIEW a AS SELECT k, MAX(v) AS n{} FROM s GROUP BY k;", more);
  };
  Command earlier = fixture.prepare(view("")).value();
  earlier.layout.has_text_types = true;
  REQUIRE(fixture.engine.apply(earlier));
  REQUIRE(fixture.run(view(", ROUND(MAX(v)) AS m")) == "ok");
  CHECK(fixture.engine.query_of("A")->latest().plan->rules.layout == earlier.layout);
  REQUIRE(fixture.run(view(", AVG(v) AS mean")) == "ok");
  CHECK(fixture.engine.query_of("A")->latest().plan->rules.layout == StateLayout());
  CHECK(fixture.engine.query_of("A")->latest().target->find("MEAN")->type.is(TypeKind::decimal));
}

TEST_CASE("a view has the columns that it selects, with PostgreSQL's names") {
  EngineFixture fixture;
  REQUIRE(fixture.run(stream_named("s")) == "ok");
  const auto columns = [&](const char* name, const char* select) {
    REQUIRE(fixture.run(fmt::format("CREATE MATERIALIZED VIEW {} AS {};", name, select)) == "ok");
    std::string names;
    for (const Column& column : fixture.engine.catalog().find_source(name)->star_columns()) names += column.name + " ";
    return names;
  };
  CHECK(columns("A", "SELECT COUNT(*), v, COUNT(k), MAX(k) + 1 FROM s GROUP BY v") == "COUNT V KSQL_COL_0 ?COLUMN? ");
  CHECK(columns("B", "SELECT SUM(v)::TEXT FROM s") == "SUM ");
  CHECK(columns("C", "SELECT * FROM b") == "SUM ");
  CHECK(columns("D", "SELECT * FROM (SELECT MAX(v) AS x FROM s) l FULL JOIN (SELECT MIN(v) AS y FROM s) r ON x = y") ==
        "X Y ");
  CHECK(fixture.engine.query_of("D")->plan->text().contains("IDENTITY"));
}

TEST_CASE("a query with a subquery depends on its functions") {
  EngineFixture fixture;
  REQUIRE(fixture.run(stream_named("s")) == "ok");
  REQUIRE(fixture.run("CREATE FUNCTION f(a INT) RETURNS INT RETURN a;") == "ok");
  const std::string text =
      "CREATE OR REPLACE TABLE o AS SELECT * FROM (SELECT k, SUM(f(v)) AS total FROM s GROUP BY k);";
  CHECK(fixture.run(text) == "ok");
  CHECK(fixture.run(text) == "ok");
  REQUIRE(fixture.run("CREATE OR REPLACE FUNCTION f(a INT) RETURNS INT RETURN -a;") == "ok");
  CHECK(fixture.run(text).contains("cannot be changed in place"));
}

TEST_CASE("a stream has the disorder of the queries that insert into it") {
  EngineFixture fixture;
  for (const char* name : {"l", "r"}) REQUIRE(fixture.run(stream_named(name)) == "ok");
  REQUIRE(fixture.run("CREATE STREAM o (k INT KEY, v INT) WITH (kafka_topic='o', value_format='JSON');") == "ok");
  REQUIRE(fixture.run("INSERT INTO o SELECT l.k AS k, l.v AS v FROM l LEFT JOIN r WITHIN 30 SECONDS "
                      "GRACE PERIOD 1 SECOND ON l.k = r.k;") == "ok");
  REQUIRE(fixture.run("INSERT INTO o SELECT * FROM l;") == "ok");
  REQUIRE(fixture.run("ALTER STREAM o ADD COLUMN w INT;") == "ok");
  CHECK(fixture.engine.catalog().find_source("O")->disorder == 31'000);
}

TEST_CASE("EXPLAIN says where state grows without bound") {
  EngineFixture fixture;
  REQUIRE(fixture.run(stream_named("s")) == "ok");
  REQUIRE(fixture.run(stream_named("r")) == "ok");
  const auto plan = [&](const std::string& select) {
    const Statement statement = parse_statement({"EXPLAIN " + select + " EMIT CHANGES;"}).value();
    return fixture.engine.explain(statement, {}, fixture).value().plan->text();
  };
  const std::string windows = "SELECT k, COUNT(*) AS n FROM s WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY k";
  const auto ranked = [&](const std::string& by) {
    return plan(fmt::format(
        "SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY {} ORDER BY n) AS r FROM ({})) WHERE r < 3", by,
        windows));
  };
  CHECK_FALSE(plan("SELECT * FROM s").contains("State"));
  CHECK(plan("SELECT k, COUNT(*) FROM s GROUP BY k").contains("State: unbounded, a row for each group"));
  CHECK(plan("SELECT * FROM s JOIN r ON s.v = r.v").contains("State: unbounded, the rows of both sides"));
  CHECK_FALSE(plan("SELECT * FROM s JOIN r WITHIN 1 HOUR ON s.v = r.v").contains("unbounded"));
  CHECK_FALSE(plan(windows).contains("unbounded"));
  CHECK_FALSE(ranked("WINDOWSTART").contains("unbounded"));
  CHECK(ranked("k").contains("State: unbounded, all rows"));
}

TEST_CASE("the expansion of functions is limited in size and in depth") {
  const auto last_outcome = [](const char* body, int count) {
    EngineFixture fixture;
    std::string outcome = fixture.run("CREATE FUNCTION f0(a INT) RETURNS INT RETURN a;");
    for (int i = 1; i <= count && outcome == "ok"; ++i)
      outcome = fixture.run(
          fmt::format("CREATE FUNCTION f{}(a INT) RETURNS INT RETURN {};", i, fmt::format(fmt::runtime(body), i - 1)));
    return outcome;
  };
  CHECK(last_outcome("f{0}(a) + f{0}(a)", 10) == "ok");
  CHECK(last_outcome("f{0}(a) + f{0}(a)", 11).contains("at most 10000 terms"));
  CHECK(last_outcome("f{}(a)", 199) == "ok");
  CHECK(last_outcome("f{}(a)", 200).contains("400 levels"));
}

TEST_CASE("a redefined function cannot change the meaning of stored state") {
  EngineFixture fixture;
  const auto define = [&](const char* name, const char* body) {
    REQUIRE(fixture.run(fmt::format("CREATE OR REPLACE FUNCTION {}(a INT) RETURNS INT RETURN {};", name, body)) ==
            "ok");
  };
  const std::string keyed = "CREATE OR REPLACE TABLE keyed AS SELECT g(v) AS x, COUNT(*) AS n FROM s GROUP BY g(v);";
  const std::string summed = "CREATE OR REPLACE TABLE summed AS SELECT k, SUM(g(v)) AS n FROM s GROUP BY k;";
  const std::string shown = "CREATE OR REPLACE TABLE shown AS SELECT k, g(SUM(v)) AS n FROM s GROUP BY k;";
  REQUIRE(fixture.run(stream_named("s")) == "ok");
  for (const char* body : {"a + 1", "A+1"}) {
    define("f", body);
    define("g", "f(a)");
    for (const std::string& query : {keyed, summed, shown}) CHECK(fixture.run(query) == "ok");
  }
  define("f", "a + 2");
  CHECK(fixture.run(keyed) == "ok");
  define("g", "f(a)");
  for (const std::string& query : {keyed, summed}) CHECK(fixture.run(query).contains("redefined"));
  CHECK(fixture.run(shown) == "ok");
}

TEST_CASE("a replacement keeps the layout of the command that created its query") {
  EngineFixture fixture;
  REQUIRE(fixture.run(stream_named("s")) == "ok");
  const std::string text = "CREATE OR REPLACE STREAM o AS SELECT * FROM (SELECT k, v FROM s WHERE v > ";
  Command stored = fixture.prepare(text + "0);").value();
  stored.layout.lacks_null_groups = true;
  REQUIRE(fixture.engine.apply(stored));
  REQUIRE(fixture.run(text + "1);") == "ok");
  CHECK_FALSE(fixture.engine.query_of("O")->plan->rules.null_is_group());
  REQUIRE(fixture.run("DROP STREAM o;") == "ok");
  REQUIRE(fixture.run(text + "1);") == "ok");
  CHECK(fixture.engine.query_of("O")->plan->rules.null_is_group());
}

TEST_CASE("a table repeats its rows only after a replacement that changes their results") {
  EngineFixture fixture;
  REQUIRE(fixture.run(stream_named("s")) == "ok");
  const auto revision = [&](const char* where, const char* having) {
    REQUIRE(fixture.run(fmt::format("CREATE OR REPLACE TABLE o AS SELECT k, COUNT(*) AS n FROM s {} GROUP BY k {};",
                                    where, having)) == "ok");
    return fixture.engine.query_of("O")->plan->revision;
  };
  CHECK(revision("", "") == 0);
  CHECK(revision("WHERE v > 0", "") == 0);
  const std::uint64_t first = revision("WHERE v > 0", "HAVING COUNT(*) > 1");
  CHECK(first > 0);
  CHECK(revision("", "HAVING COUNT(*) > 1") == first);
  CHECK(revision("", "") > first);
}

TEST_CASE("only an outer join that emits rows before their partners has a warning") {
  EngineFixture fixture;
  for (const char* name : {"l", "r"}) REQUIRE(fixture.run(stream_named(name)) == "ok");
  const auto warns = [&](const char* join) {
    const auto command = fixture.prepare(fmt::format("CREATE STREAM o AS SELECT * FROM l {} ON l.k = r.k;", join));
    return !Engine(fixture.engine).apply(command.value()).value().warnings.empty();
  };
  CHECK(warns("LEFT JOIN r WITHIN 1 HOUR"));
  CHECK(warns("FULL OUTER JOIN r WITHIN 1 HOUR"));
  CHECK_FALSE(warns("JOIN r WITHIN 1 HOUR"));
  CHECK_FALSE(warns("LEFT JOIN r WITHIN 1 HOUR GRACE PERIOD 0 SECONDS"));
  CHECK_FALSE(warns("LEFT JOIN (SELECT * FROM r) AS r WITHIN 1 HOUR"));
}

TEST_CASE("an ORDER BY that has no effect has a warning") {
  EngineFixture fixture;
  REQUIRE(fixture.run(stream_named("s")) == "ok");
  const auto warns = [&](const char* select) {
    const auto command = fixture.prepare(fmt::format("CREATE MATERIALIZED VIEW o AS {};", select));
    return !Engine(fixture.engine).apply(command.value()).value().warnings.empty();
  };
  CHECK(warns("SELECT * FROM s ORDER BY k"));
  CHECK(warns("SELECT k, COUNT(*) AS n FROM s GROUP BY k ORDER BY n"));
  CHECK(warns("SELECT COUNT(*) AS n FROM (SELECT k FROM s ORDER BY k)"));
  CHECK_FALSE(warns("SELECT * FROM s ORDER BY k LIMIT 3"));
}

}  // namespace highwater::sql
