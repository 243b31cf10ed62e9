// Lookups in tables that combine delayed rows, on random input in three partitions, and what legacy queries count.
#include <doctest/doctest.h>
#include <fmt/core.h>

#include <algorithm>
#include <functional>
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

struct Reading {
  int id;
  int value;
  std::int64_t time;
};

// Has the streams s, u and asks with the columns id and v, and the table t.
class OrderFixture {
 public:
  OrderFixture() {
    for (const std::string_view name : {"s", "u", "asks", "t"}) {
      REQUIRE(run(fmt::format("CREATE {1} {0} (id INT {2}KEY, v INT) WITH (kafka_topic='{0}', format='DELIMITED', "
                              "partitions=3);",
                              name, name == "t" ? "TABLE" : "STREAM", name == "t" ? "PRIMARY " : "")) == "ok");
    }
  }

  // The error, or "ok". A legacy command is one that an earlier release has written.
  std::string run(const std::string& text, bool is_legacy = false) {
    SqlResult<Command> command = engine_.prepare(parse_statement({text}).value(), {}, cluster_);
    if (!command) return command.error().text;
    if (is_legacy) command = stored_in_format(*command, 1);
    REQUIRE(engine_.apply(*command));
    return "ok";
  }

  streams::LocalExecutor open(const std::string& name) const {
    const PersistentQuery& query = *engine_.query_of(name);
    const auto place = [](std::string_view key, std::int32_t count) { return key.back() % count; };
    streams::LocalExecutor executor =
        streams::LocalExecutor::open_with(
            persistent_topology(*query.plan, *query.target, {}).value().graph,
            {.partitioner = place, .partitions = {{"s", 3}, {"u", 3}, {"asks", 3}, {"t", 3}}})
            .value();
    REQUIRE(executor.release_lookups());
    return executor;
  }

 private:
  MemoryCluster cluster_;
  Engine engine_;
};

void send(streams::LocalExecutor& executor, std::string_view topic, const Reading& row) {
  const std::string key = std::to_string(row.id);
  const std::string value = std::to_string(row.value);
  REQUIRE(executor.pipe_received(
      {.topic = topic, .partition = row.id % 3, .timestamp = row.time, .key = key, .value = value}));
}

// The sum and the timestamp of each key's windows of 20 ms.
std::vector<Reading> window_sums(const std::vector<Reading>& rows) {
  std::map<std::pair<int, std::int64_t>, Reading> windows;
  for (const Reading& row : rows) {
    Reading& sum = windows[{row.id, row.time / 20}];
    sum = {row.id, sum.value + row.value, row.time};
  }
  std::vector<Reading> sums;
  for (const auto& [window, sum] : windows) sums.push_back(sum);
  return sums;
}

// `table` has the columns g and v. `combine` folds the sums of a group's windows into v.
template <class Combine>
void check_lookups_in(const std::string& table, const Combine& combine) {
  for (unsigned seed = 0; seed < 10; ++seed) {
    CAPTURE(table);
    CAPTURE(seed);
    OrderFixture fixture;
    REQUIRE(fixture.run("CREATE STREAM o AS SELECT a.id, a.v, x.v AS found FROM asks a LEFT JOIN (" + table +
                        ") x ON a.id = x.g;") == "ok");
    streams::LocalExecutor executor = fixture.open("O");
    std::mt19937 random(seed);
    std::vector<Reading> rows;
    for (int time = 0; time < 100; ++time) {
      send(executor, "asks", {time % 2, time, time});
      for (auto count = random() % 3; count > 0; --count)
        send(executor, "s", rows.emplace_back(random() % 6, random() % 100, time));
    }
    send(executor, "s", {0, 0, 1'000});
    REQUIRE(executor.release_lookups());
    std::multiset<std::string> found;
    for (const streams::OutputRecord& record : executor.read("O")) found.insert(record.value.value());
    for (int time = 0; time < 100; ++time) {
      std::optional<int> expected;
      for (const Reading& sum : window_sums(rows))
        if (sum.id % 2 == time % 2 && sum.time <= time) expected = combine(expected.value_or(0), sum.value);
      const std::string line = fmt::format("{},{}", time, expected ? std::to_string(*expected) : "");
      CAPTURE(line);
      REQUIRE(found.count(line) == 1);
    }
    CHECK(executor.late_records() + executor.out_of_order_records() == 0);
  }
}

}  // namespace

TEST_CASE("a lookup finds each version of a subquery over final windows") {
  const std::string windows =
      "(SELECT id, SUM(v) AS v FROM s WINDOW TUMBLING (SIZE 20 MILLISECONDS) GROUP BY id EMIT FINAL)";
  const std::string by_id = "(SELECT id, SUM(v) AS v FROM " + windows + " GROUP BY id)";
  const auto larger = [](int first, int second) { return std::max(first, second); };
  check_lookups_in("SELECT id % 2 AS g, SUM(v) AS v FROM " + windows + " GROUP BY id % 2", std::plus());
  check_lookups_in("SELECT id % 2 AS g, SUM(v) AS v FROM " + by_id + " GROUP BY id % 2", std::plus());
  check_lookups_in(
      "SELECT id % 2 AS g, MAX(v) AS v FROM (SELECT id, v, ROW_NUMBER() OVER (PARTITION BY WINDOWSTART, "
      "id % 2 ORDER BY v DESC) AS place FROM " +
          windows + ") WHERE place = 1 GROUP BY id % 2",
      larger);
  check_lookups_in("SELECT l.id % 2 AS g, SUM(r.v) AS v FROM " + windows + " l JOIN " + windows +
                       " r ON l.id = r.id GROUP BY l.id % 2",
                   std::plus());
}

TEST_CASE("an aggregate of an outer join takes rows out of order, and cannot be looked up if it is a legacy one") {
  for (const bool is_legacy : {false, true}) {
    OrderFixture fixture;
    REQUIRE(fixture.run("CREATE TABLE m AS SELECT s.v AS v, COUNT(*) AS n FROM s LEFT JOIN u WITHIN 10 MILLISECONDS "
                        "GRACE PERIOD 0 SECONDS ON s.id = u.id GROUP BY s.v;",
                        is_legacy) == "ok");
    streams::LocalExecutor executor = fixture.open("M");
    send(executor, "s", {0, 7, 0});
    send(executor, "s", {3, 7, 5});
    send(executor, "u", {3, 0, 5});
    send(executor, "s", {3, 0, 1'000});
    CHECK(executor.read("M").size() == 2);
    CHECK(executor.out_of_order_records() == 1);
    const std::string outcome = fixture.run("CREATE STREAM j AS SELECT * FROM asks a JOIN m ON a.v = m.v;");
    CHECK(outcome.contains(is_legacy ? "as a subquery" : "ok"));
  }
}

TEST_CASE("a legacy join of a topic with itself counts the updates that it misses") {
  for (const bool is_legacy : {false, true}) {
    OrderFixture fixture;
    REQUIRE(fixture.run("CREATE STREAM c (id INT KEY, v INT) WITH (kafka_topic='t', format='DELIMITED');") == "ok");
    REQUIRE(fixture.run("CREATE STREAM j AS SELECT c.id, t.v FROM c JOIN t ON c.id = t.id;", is_legacy) == "ok");
    streams::LocalExecutor executor = fixture.open("J");
    send(executor, "t", {0, 1, 0});
    REQUIRE(executor.release_lookups());
    CHECK(executor.read("J").size() == (is_legacy ? 0 : 1));
    CHECK(executor.late_records() == (is_legacy ? 1 : 0));
  }
}

}  // namespace highwater::sql
