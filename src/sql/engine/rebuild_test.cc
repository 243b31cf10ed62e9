#include "sql/engine/rebuild.h"

#include <doctest/doctest.h>
#include <fmt/core.h>

#include <ostream>

#include "sql/syntax/parser.h"

namespace highwater::sql {
namespace {

struct RebuildFixture final : Environment {
  RebuildFixture() {
    REQUIRE(declare("v INT, w INT") == "in place");
    REQUIRE(view("SUM(v) AS total") == "in place");
  }

  SqlResult<std::optional<TopicSettings>> describe_topic(const std::string&) override {
    return TopicSettings{.cleanup_policy = policy, .id = extent.id};
  }
  SqlResult<std::optional<TopicExtent>> describe_extent(const std::string&, std::int64_t) override { return extent; }
  SqlResult<void> create_topic(const std::string&, const TopicSettings&) override { return {}; }
  RegistryPtr registry() override { return nullptr; }

  // "in place", "rebuilt" or the error.
  std::string apply(const SqlResult<Command>& command) {
    if (!command) return command.error().text;
    const SqlResult<Applied> applied = engine.apply(Command::from_json(command->to_json()).value());
    if (!applied) return applied.error().text;
    return command->rebuilds ? "rebuilt" : "in place";
  }
  std::string run(const std::string& text) {
    return apply(engine.prepare(parse_statement({text}).value(), properties, *this));
  }
  std::string declare(const std::string& columns) {
    return run(fmt::format("CREATE OR REPLACE STREAM s (k INT KEY, {}) WITH (kafka_topic='s', value_format='JSON');",
                           columns));
  }
  std::string view(const std::string& columns, const std::string& rest = "GROUP BY k") {
    return run(fmt::format("CREATE OR REPLACE MATERIALIZED VIEW o AS SELECT k, {} FROM s {};", columns, rest));
  }
  const PersistentQuery& query() const { return *engine.query_of("O"); }

  Engine engine;
  Properties properties;
  TopicExtent extent{"first", {0}, {100}};
  std::string policy = "delete";
};

}  // namespace

TEST_CASE("a view keeps its state only if the stored groups yield the new rows") {
  CHECK(RebuildFixture().view("SUM(v) AS total, SUM(v) * 2 AS twice") == "in place");
  CHECK(RebuildFixture().view("SUM(v) AS renamed", "GROUP BY k HAVING SUM(v) > 1") == "in place");
  CHECK(RebuildFixture().view("SUM(v) AS total, COUNT(*) AS n") == "rebuilt");
  CHECK(RebuildFixture().view("SUM(w) AS total") == "rebuilt");
  CHECK(RebuildFixture().view("SUM(v) AS total", "WHERE v > 1 GROUP BY k") == "rebuilt");
  CHECK(RebuildFixture().view("w, SUM(v) AS total", "GROUP BY k, w").contains("its key must stay"));
  CHECK(RebuildFixture().view("CAST(SUM(v) AS STRING) AS total").contains("cannot be read as STRING"));
}

TEST_CASE("a rebuilt view keeps its definition until the switch, but new queries get the next one") {
  RebuildFixture fixture;
  const PersistentQuery first = fixture.query();
  REQUIRE(fixture.view("SUM(v) AS total, COUNT(*) AS n") == "rebuilt");
  CHECK(fixture.query().plan == first.plan);
  CHECK(fixture.engine.catalog().find_source("O")->find("N") == nullptr);
  CHECK(fixture.run("CREATE MATERIALIZED VIEW r AS SELECT SUM(n) AS n FROM o;") == "in place");
  CHECK(fixture.view("SUM(v) AS total").contains("while a query reads it"));
  CHECK(!fixture.engine.apply(Command::advancing(first.id, QueryStage::live)));
  REQUIRE(fixture.apply(Command::advancing(first.id, QueryStage::publishing)) == "in place");
  CHECK(fixture.engine.catalog().find_source("O")->find("N") != nullptr);
  CHECK(fixture.query().predecessor == first.sequence);
  CHECK(fixture.query().is_being_replaced());
  REQUIRE(fixture.apply(Command::advancing(first.id, QueryStage::live)) == "in place");
  CHECK(!fixture.query().is_being_replaced());
}

TEST_CASE("the running statement, or the end of the query, cancels a rebuild") {
  RebuildFixture fixture;
  REQUIRE(fixture.view("COUNT(*) AS n") == "rebuilt");
  REQUIRE(fixture.view("SUM(v) AS total") == "in place");
  CHECK(!fixture.query().is_being_replaced());
  CHECK(fixture.engine.latest_source("O")->find("N") == nullptr);
  REQUIRE(fixture.view("COUNT(*) AS n") == "rebuilt");
  REQUIRE(fixture.run("TERMINATE ALL;") == "in place");
  CHECK(fixture.engine.latest_source("O")->find("N") == nullptr);
}

TEST_CASE("a rebuild that would lose history needs consent") {
  RebuildFixture fixture;
  SUBCASE("after retention") { fixture.extent.starts = {10}; }
  SUBCASE("after the topic was recreated") { fixture.extent.id = "second"; }
  SUBCASE("if the stream is compacted") { fixture.policy = "compact"; }
  CHECK(fixture.view("COUNT(*) AS n").contains("would lose"));
  fixture.properties[std::string(accept_loss_property)] = "true";
  CHECK(fixture.view("COUNT(*) AS n") == "rebuilt");
  CHECK(fixture.query().latest().properties.empty());
}

TEST_CASE("a source takes only changes that leave its records readable") {
  RebuildFixture fixture;
  CHECK(fixture.declare("v INT, w BIGINT, a STRUCT<x INT>, d DECIMAL(4, 2)") == "in place");
  CHECK(fixture.declare("v INT, w BIGINT, a STRUCT<y INT, x INT>, d DECIMAL(6, 3)") == "in place");
  CHECK(find_widened_input(fixture.query(), fixture.engine).empty());
  CHECK(fixture.declare("v INT, w INT, a STRUCT<y INT, x INT>, d DECIMAL(6, 3)").contains("cannot be read"));
  CHECK(fixture.declare("v INT, w BIGINT, a STRUCT<y INT>, d DECIMAL(6, 3)").contains("cannot be read"));
  CHECK(fixture.declare("v INT, w BIGINT, a STRUCT<y INT, x INT>, d DECIMAL(6, 4)").contains("cannot be read"));
  CHECK(fixture.declare("v INT").contains("only value columns may be added"));
}

TEST_CASE("a renewal takes a wider column, but no new column or function") {
  RebuildFixture fixture;
  REQUIRE(fixture.run("CREATE FUNCTION f() RETURNS INT RETURN 1;") == "in place");
  REQUIRE(fixture.run("CREATE STREAM c AS SELECT *, f() AS one FROM s;") == "in place");
  REQUIRE(fixture.run("DROP FUNCTION f;") == "in place");
  REQUIRE(fixture.declare("v BIGINT, w INT, x INT") == "in place");
  for (const char* name : {"O", "C"}) {
    const std::string id = fixture.engine.query_of(name)->id;
    CHECK(!find_widened_input(*fixture.engine.query_of(name), fixture.engine).empty());
    CHECK(fixture.apply(fixture.engine.prepare_renewal(id, RenewalCause::wider_column, fixture, Effects::perform)) ==
          "in place");
    CHECK(find_widened_input(*fixture.engine.query_of(name), fixture.engine).empty());
  }
  CHECK(schema_text(fixture.engine.latest_source("C")->columns) ==
        "`K` INTEGER KEY, `V` BIGINT, `W` INTEGER, `ONE` INTEGER");
}

}  // namespace highwater::sql
