// Which queries hold rows back, and how a later lookup gets the versions of a table that does not.
#include <doctest/doctest.h>
#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <ostream>
#include <random>
#include <set>

#include "sql/engine/engine.h"
#include "sql/execution/topology.h"
#include "sql/migration/test_commands.h"
#include "sql/syntax/parser.h"
#include "sql/testing/memory_cluster.h"

namespace highwater::sql {
namespace {

constexpr std::string_view paid_orders =
    "CREATE STREAM j AS SELECT o.id AS id, o.v AS v FROM o LEFT JOIN p WITHIN 10 MILLISECONDS GRACE PERIOD 0 SECONDS "
    "ON "
    "o.id = p.id;";

class ExtentCluster final : public Environment {
 public:
  SqlResult<std::optional<TopicSettings>> describe_topic(const std::string& name) override {
    return topics_.describe_topic(name);
  }
  SqlResult<void> create_topic(const std::string& name, const TopicSettings& settings) override {
    return topics_.create_topic(name, settings);
  }
  SqlResult<std::optional<TopicExtent>> describe_extent(const std::string& name, std::int64_t) override {
    return extents[name];
  }
  RegistryPtr registry() override { return nullptr; }

  std::map<std::string, TopicExtent> extents;

 private:
  MemoryCluster topics_;
};

// Has the streams o, p and asks, and the table t, with the columns id and v.
class DelayFixture {
 public:
  DelayFixture() {
    for (const std::string_view name : {"o", "p", "asks", "t"}) {
      create(fmt::format(
          "CREATE {1} {0} (id INT {2}KEY, v INT) WITH (kafka_topic='{0}', format='DELIMITED', partitions=3);", name,
          name == "t" ? "TABLE" : "STREAM", name == "t" ? "PRIMARY " : ""));
    }
  }

  // The error, or "ok".
  std::string run(std::string_view text, const Properties& properties = {{"auto.offset.reset", "earliest"}},
                  int format = Command::format) {
    SqlResult<Command> command = engine_.prepare(parse_statement({std::string(text)}).value(), properties, cluster);
    if (!command) return command.error().text;
    REQUIRE(engine_.apply(stored_in_format(*command, format)));
    return "ok";
  }
  void create(std::string_view text) { REQUIRE(run(text) == "ok"); }

  const Plan& plan(const std::string& name) const { return *engine_.query_of(name)->plan; }
  Topology topology(const std::string& name) const {
    return persistent_topology(plan(name), *engine_.query_of(name)->target, {}).value();
  }
  std::string delays(const std::string& name) const {
    std::set<Delay::Kind> kinds;
    for (const Delay& delay : topology(name).delays) kinds.insert(delay.kind);
    std::string text;
    for (const Delay::Kind kind : kinds) text += fmt::format("{}{}", text.empty() ? "" : " ", delay_name(kind));
    return text;
  }

  ExtentCluster cluster;

 private:
  Engine engine_;
};

streams::LocalExecutor open_in_three_partitions(const Topology& topology) {
  const auto place = [](std::string_view key, std::int32_t count) { return key.back() % count; };
  streams::LocalExecutor executor =
      streams::LocalExecutor::open_with(
          topology.graph, {.partitioner = place, .partitions = {{"o", 3}, {"p", 3}, {"asks", 3}, {"t", 3}}})
          .value();
  REQUIRE(executor.release_lookups());
  return executor;
}

void pipe_row(streams::LocalExecutor& executor, std::string_view topic, int id, int value, std::int64_t time) {
  const std::string key = std::to_string(id);
  const std::string row = std::to_string(value);
  REQUIRE(executor.pipe_received({.topic = topic, .partition = id % 3, .timestamp = time, .key = key, .value = row}));
}

constexpr std::string_view counted_orders =
    "CREATE TABLE n AS SELECT o.id AS id, COUNT(*) AS n FROM o LEFT JOIN p WITHIN 10 MILLISECONDS GRACE PERIOD 0 "
    "SECONDS "
    "ON o.id = p.id GROUP BY o.id;";

}  // namespace

TEST_CASE("a step holds rows back only if its result needs their order") {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"SELECT id, COUNT(*) AS n FROM j GROUP BY id", "COMMIT"},
      {"SELECT id, COUNT(DISTINCT v) AS n FROM j GROUP BY id", "COMMIT"},
      {"SELECT id, SUM(n) AS n FROM m GROUP BY id", "COMMIT"},
      {"SELECT r, v FROM (SELECT v, ROW_NUMBER() OVER (ORDER BY v) AS r FROM j) WHERE r <= 3", "COMMIT"},
      {"SELECT * FROM t", "WRITERS"},
      {"SELECT id, LATEST_BY_OFFSET(v) AS v FROM json_o GROUP BY id", "WRITERS"},
      {"SELECT id, LATEST_BY_OFFSET(v) AS v FROM json_j GROUP BY id", "SORTING OPEN_WINDOWS WRITERS"},
      {"SELECT id, COUNT(*) AS n FROM j WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY id", "OPEN_WINDOWS WRITERS COMMIT"},
      {"SELECT id, COUNT(*) AS n FROM o WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY id EMIT FINAL", "FINAL_WINDOW WRITERS"}};
  for (const auto& [select, expected] : cases) {
    INFO(select);
    DelayFixture fixture;
    fixture.create(paid_orders);
    for (const std::string_view name : {"o", "j"})
      fixture.create(fmt::format("CREATE STREAM json_{0} WITH (format='JSON') AS SELECT * FROM {0};", name));
    fixture.create(
        "CREATE TABLE m AS SELECT id, COUNT(*) AS n FROM o WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY id EMIT FINAL;");
    fixture.create(fmt::format("CREATE TABLE r AS {};", select));
    CHECK(fixture.delays("R") == expected);
    CHECK(fixture.delays("J") == "NO_PARTNER WRITERS");
  }
}

TEST_CASE("a count takes matched rows at once, unless it is of release 1.0.0 or is told to keep its versions") {
  for (const std::string_view kind : {"new", "1.0.0", "told"}) {
    CAPTURE(kind);
    DelayFixture fixture;
    REQUIRE(fixture.run(counted_orders,
                        kind == "told" ? Properties{{"highwater.cache.skips.versions", "false"}} : Properties(),
                        kind == "1.0.0" ? 5 : Command::format) == "ok");
    streams::LocalExecutor executor = open_in_three_partitions(fixture.topology("N"));
    for (const std::string_view topic : {"o", "p"}) pipe_row(executor, topic, 1, 0, 5);
    pipe_row(executor, "o", 2, 0, 6);
    CHECK(executor.read("N").size() == (kind == "new" ? 1 : 0));
    std::uint64_t held = 0;
    for (const streams::Held& each : executor.held()) held += each.rows;
    CHECK(held == (kind == "new" ? 1 : 2));
  }
}

TEST_CASE("a later lookup finds each version of a join of a table with a count that does not wait") {
  for (unsigned seed = 0; seed < 20; ++seed) {
    CAPTURE(seed);
    DelayFixture fixture;
    fixture.create(counted_orders);
    fixture.create("CREATE TABLE x AS SELECT n.id AS id, 1000 * n.n + t.v AS v FROM n JOIN t ON n.id = t.id;");
    fixture.create("CREATE STREAM a AS SELECT asks.id, asks.v, x.v AS found FROM asks LEFT JOIN x ON asks.id = x.id;");
    CHECK(fixture.plan("A").recomputed.size() == 2);
    CHECK(fixture.delays("X") == "WRITERS COMMIT");
    // In a task of its own, a table without further updates would never release its last ones.
    const auto nodes = fixture.topology("A").graph.describe().value().nodes;
    for (const streams::NodeDescription& node : nodes) {
      const auto is_its_input = [&](const auto& other) {
        return other.kind == "source" && other.subtopology == node.subtopology;
      };
      if (node.kind == "sort") CHECK(std::ranges::count_if(nodes, is_its_input) > 1);
    }
    streams::LocalExecutor executor = open_in_three_partitions(fixture.topology("A"));
    std::mt19937 random(seed);
    std::map<int, int> values, counts;
    std::multiset<std::string> expected, found;
    // A payment is at the time of its order, and the orders of a key are too far apart to share one.
    for (int time = 0; time < 200; ++time) {
      const int id = static_cast<int>(random() % 4);
      if (random() % 3 == 0) pipe_row(executor, "t", id, values[id] = time, time);
      if (const int buyer = time % 12; buyer < 4 && random() % 4 > 0) {
        ++counts[buyer];
        pipe_row(executor, "o", buyer, 0, time);
        if (random() % 2 == 0) pipe_row(executor, "p", buyer, 0, time);
      }
      pipe_row(executor, "asks", id, time, time);
      const bool has_row = values.contains(id) && counts.contains(id);
      expected.insert(fmt::format("{},{}", time, has_row ? std::to_string(1000 * counts[id] + values[id]) : ""));
    }
    pipe_row(executor, "o", 0, 0, 1'000);
    REQUIRE(executor.release_lookups());
    for (const streams::OutputRecord& record : executor.read("A")) found.insert(record.value.value());
    CHECK(found == expected);
    CHECK(executor.late_records() == 0);
    CHECK(fixture.run("CREATE OR REPLACE TABLE x AS SELECT id, v FROM t;") != "ok");
  }
}

TEST_CASE("a column of a query's stream stays its event time, while all its writers keep it so") {
  DelayFixture fixture;
  fixture.create(
      "CREATE STREAM s (id INT KEY, t BIGINT, u BIGINT) WITH (kafka_topic='s', format='JSON', partitions=1, "
      "timestamp='t');");
  fixture.create("CREATE STREAM kept AS SELECT * FROM s WHERE u > 0;");
  fixture.create("CREATE STREAM united AS SELECT * FROM s UNION ALL SELECT * FROM kept;");
  auto is_time = [&, number = 0](std::string_view source, std::string_view column) mutable {
    return fixture.run(fmt::format("CREATE STREAM r{} AS SELECT LAG(id) OVER (ORDER BY {}) AS n FROM {};", ++number,
                                   column, source)) == "ok";
  };
  CHECK(is_time("kept", "t"));
  CHECK(is_time("united", "t"));
  CHECK(!is_time("united", "u"));
  fixture.create("INSERT INTO kept SELECT id, u AS t, u FROM s;");
  CHECK(!is_time("kept", "t"));
}

TEST_CASE("a table that depends on chance is not computed again") {
  for (const std::string_view input :
       {"o WHERE RANDOM() < 0.5", "(SELECT id, v, RANDOM() AS r FROM o) WHERE r < 0.5"}) {
    DelayFixture fixture;
    fixture.create(fmt::format("CREATE TABLE n AS SELECT id, COUNT(*) AS n FROM {} GROUP BY id;", input));
    fixture.cluster.extents["o"] = {.starts = {0}, .ends = {9}};
    const std::string_view lookup = "CREATE STREAM a AS SELECT * FROM asks JOIN n ON asks.id = n.id;";
    CHECK(fixture.run(lookup).contains("on random values"));
    CHECK(fixture.run(lookup, {{"auto.offset.reset", "earliest"}, {"highwater.cache.skips.versions", "true"}}) == "ok");
  }
}

TEST_CASE("a lookup asks a count for its versions, computes it again, or is refused") {
  const TopicExtent live{.starts = {0}, .ends = {9}, .has_newer = true};
  const TopicExtent trimmed{.starts = {1}, .ends = {9}, .has_newer = true};
  const auto outcome = [](const TopicExtent& input, const std::string& reset) -> std::string {
    DelayFixture fixture;
    fixture.create("CREATE TABLE n AS SELECT id, COUNT(*) AS n FROM o GROUP BY id;");
    fixture.create("CREATE TABLE copy AS SELECT * FROM n;");
    fixture.cluster.extents = {{"o", input}, {"N", input}, {"COPY", input}};
    const std::string text = fixture.run("CREATE STREAM a AS SELECT * FROM asks JOIN copy ON asks.id = copy.id;",
                                         {{"auto.offset.reset", reset}});
    if (text != "ok") return text.contains("topic 'o' no longer has") ? "refused" : text;
    const bool is_recomputed = !fixture.plan("A").recomputed.empty();
    CHECK(fixture.delays("N") == (is_recomputed ? "COMMIT" : "WRITERS"));
    return is_recomputed ? "recomputed" : "asked";
  };
  CHECK(outcome({}, "earliest") == "asked");
  CHECK(outcome(live, "latest") == "asked");
  CHECK(outcome(trimmed, "latest") == "asked");
  CHECK(outcome(live, "earliest") == "recomputed");
  CHECK(outcome({.starts = {0}, .ends = {9}, .has_older = true}, "latest") == "recomputed");
  CHECK(outcome(trimmed, "earliest") == "refused");
}

}  // namespace highwater::sql
