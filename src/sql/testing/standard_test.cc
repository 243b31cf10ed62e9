// The operators that only standard SQL has, against results that are computed from the final rows.
#include <array>
#include <chrono>
#include <random>

#include "sql/testing/test_query.h"

namespace highwater::sql {
namespace {

constexpr std::string_view view_kind = "MATERIALIZED VIEW";
constexpr std::int64_t hour_ms = 3'600'000;

// A function with OVER, and its result for row `i` of a partition whose sort keys are `order`.
struct OverCase {
  std::string call;
  std::string frame;
  std::function<std::string(const Items& rows, const std::vector<int>& order, int i)> result;
};

OverCase framed(std::string_view function, bool is_range, std::optional<int> start, std::optional<int> end) {
  const auto result = [=](const Items& rows, const std::vector<int>& order, int i) -> std::string {
    std::vector<int> values;
    for (int other = 0; other < std::ssize(rows); ++other) {
      const int distance = is_range ? order.begin()[other] - order.begin()[i] : other - i;
      if (distance >= start.value_or(distance) && distance <= end.value_or(distance))
        values.push_back(rows.begin()[other].v);
    }
    if (function == "COUNT") return std::to_string(values.size());
    if (values.empty()) return "";
    int sum = 0;
    for (const int value : values) sum += value;
    if (function == "FIRST_VALUE") return std::to_string(values[0]);
    return std::to_string(function == "SUM" ? sum : std::ranges::min(values));
  };
  return {fmt::format("{}(v)", function), to_sql(Frame{is_range, start, end}), result};
}

OverCase neighbour(int distance) {
  return {fmt::format("{}(v, {}, 99)", distance < 0 ? "LAG" : "LEAD", std::abs(distance)), "",
          [=](const Items& rows, const std::vector<int>&, int i) {
            const int other = i + distance;
            return std::to_string(other >= 0 && other < std::ssize(rows) ? rows.begin()[other].v : 99);
          }};
}

int rank_at(const std::vector<int>& order, int i, bool is_dense) {
  const auto first_peer = std::ranges::lower_bound(order, order.begin()[i]);
  return 1 + static_cast<int>(is_dense ? std::ssize(std::set(order.begin(), first_peer)) : first_peer - order.begin());
}

OverCase rank_case(bool is_dense) {
  return {is_dense ? "DENSE_RANK()" : "RANK()", "", [=](const Items&, const std::vector<int>& order, int i) {
            return std::to_string(rank_at(order, i, is_dense));
          }};
}

std::string over_list(const std::vector<OverCase>& cases, std::string_view order) {
  std::string list;
  for (const OverCase& it : cases)
    list += fmt::format(", {} OVER (PARTITION BY g ORDER BY {} {})", it.call, order, it.frame);
  return list;
}

// The id and the results of each row. Rows with equal sort keys keep their order.
Lines over_lines(const Items& items, const std::vector<OverCase>& cases,
                 const std::function<int(const Item&)>& sort_key) {
  std::multimap<int, Item> sorted;
  for (const Item& it : items) sorted.emplace(sort_key(it), it);
  std::map<int, Items> partitions;
  for (const auto& [key, it] : sorted) partitions[it.g].push_back(it);
  Lines lines;
  for (const auto& [g, rows] : partitions) {
    std::vector<int> order;
    for (const Item& it : rows) order.push_back(sort_key(it));
    for (int i = 0; i < std::ssize(rows); ++i) {
      std::string line = std::to_string(rows.begin()[i].id);
      for (const OverCase& it : cases) line += "," + it.result(rows, order, i);
      lines.insert(line);
    }
  }
  return lines;
}

template <class Key>
Lines counted(const std::map<Key, int>& counts) {
  Lines lines;
  for (const auto& [key, count] : counts) lines.insert(fmt::format("{},{}", key, count));
  return lines;
}

// Whether the state after twice the input is about as large. Rows are a minute apart, and half of them have new keys.
void check_state_ends(const std::string& select, std::string_view kind, const Properties& properties) {
  INFO(select);
  Running query(select, kind, properties);
  constexpr int count = 8000;
  std::array<std::size_t, 2> peaks{};
  for (int i = 0; i < count; ++i) {
    query.send("s", i % 2 == 0 ? 1000 : 1000 + i, fmt::format("{},{}", i % 5, 1000 + i), std::int64_t{i} * 60'000);
    query.executor().read("O");
    std::size_t& peak = peaks[i < count / 2 ? 0 : 1];
    if (i % 50 == 0) peak = std::max(peak, query.executor().trim_state());
  }
  CHECK(peaks[1] < peaks[0] * 5 / 4);
  CHECK(query.executor().drops().total() == 0);
}

}  // namespace

TEST_CASE("OVER follows the changes of a table, with each kind of frame") {
  const std::vector<std::vector<OverCase>> by_id{{neighbour(-2)},
                                                 {neighbour(1), framed("SUM", false, -3, -1)},
                                                 {framed("MIN", false, 1, 2), framed("FIRST_VALUE", false, -1, 1)},
                                                 {framed("SUM", false, std::nullopt, -2), framed("COUNT", true, -4, 3)},
                                                 {framed("MIN", false, std::nullopt, 1)}};
  for (const std::vector<OverCase>& cases : by_id) {
    check_query("SELECT id" + over_list(cases, "id") + " FROM t ",
                [&](const Inputs& in) { return over_lines(in.t, cases, &Item::id); });
  }
  const std::vector<std::vector<OverCase>> with_peers{{rank_case(false), rank_case(true)},
                                                      {framed("SUM", true, std::nullopt, 0)},
                                                      {framed("MIN", true, -3, -1), framed("SUM", true, 0, 2)},
                                                      {framed("COUNT", true, std::nullopt, std::nullopt)}};
  for (const std::vector<OverCase>& cases : with_peers) {
    const auto falling = [](const Item& it) { return -it.v; };
    check_query("SELECT id" + over_list(cases, "v DESC") + " FROM t ",
                [&](const Inputs& in) { return over_lines(in.t, cases, falling); });
  }
  check_query("SELECT id" + over_list(with_peers[0], "v") + " FROM s ",
              [&](const Inputs& in) { return over_lines(in.s, with_peers[0], &Item::v); });
}

TEST_CASE("a limited RANK keeps the ties") {
  for (const bool is_dense : {false, true}) {
    const std::vector<OverCase> cases{rank_case(is_dense)};
    check_query(
        "SELECT * FROM (SELECT id" + over_list(cases, "v") + " AS r FROM t ) WHERE r <= 3", [&](const Inputs& in) {
          Lines lines = over_lines(in.t, cases, &Item::v);
          std::erase_if(lines, [](const std::string& line) { return std::stoi(line.substr(line.find(',') + 1)) > 3; });
          return lines;
        });
  }
}

TEST_CASE("OVER in the order of event time is a stream, in which equal times are peers") {
  const std::vector<std::vector<OverCase>> lists{
      {neighbour(-1), neighbour(-3), rank_case(false), rank_case(true)},
      {framed("SUM", false, -2, 0), framed("MIN", false, -4, -1), framed("SUM", true, -6, -2)},
      {framed("SUM", true, std::nullopt, 0), framed("MIN", true, -5, 0), framed("FIRST_VALUE", true, -3, 0),
       neighbour(-2)}};
  for (const std::vector<OverCase>& cases : lists) {
    INFO(over_list(cases, "ROWTIME"));
    Running query("SELECT AS_VALUE(id)" + over_list(cases, "ROWTIME") + " FROM s WHERE v >= 0", "STREAM");
    std::mt19937 random(std::size(cases));
    Items items;
    std::vector<int> times;
    for (int id = 0, time = 0; id < 300; ++id, time += static_cast<int>(random() % 5 / 2)) {
      items.push_back({id, static_cast<int>(random() % 2), static_cast<int>(random() % 20)});
      times.push_back(time);
      query.send("s", id, fmt::format("{},{}", items.back().g, items.back().v), time);
    }
    for (const int g : {0, 1}) query.send("s", 999, fmt::format("{},0", g), 9000);
    Lines found = query.result();
    std::erase_if(found, [](const std::string& line) { return line.starts_with("999,"); });
    CHECK(found == over_lines(items, cases, [&](const Item& it) { return times.begin()[it.id]; }));
  }
}

TEST_CASE("UNION ALL, HOP and UNNEST follow the changes of tables") {
  check_query("SELECT g, v FROM t UNION ALL SELECT g, v FROM s UNION ALL SELECT v, g FROM u ", [](const Inputs& in) {
    Lines lines;
    for (const Items* items : {&in.t, &in.s})
      for (const Item& it : *items) lines.insert(fmt::format("{},{}", it.g, it.v));
    for (const Item& it : in.u) lines.insert(fmt::format("{},{}", it.v, it.g));
    return lines;
  });
  check_query(
      "SELECT UNIX_TIMESTAMP(window_end) AS e, COUNT(*) FROM HOP( t , v::BIGINT, INTERVAL '2 ms', INTERVAL '5 ms', "
      "INTERVAL '1 ms') GROUP BY 1",
      [](const Inputs& in) {
        std::map<int, int> counts;
        for (const Item& it : in.t)
          for (int end = it.v + 1; end <= it.v + 5; ++end)
            if (end % 2 == 0) ++counts[end];
        return counted(counts);
      });
  check_query("SELECT x, COUNT(*) FROM t CROSS JOIN UNNEST(GENERATE_SERIES(0, v % 3)) AS e (x) GROUP BY x",
              [](const Inputs& in) {
                std::map<int, int> counts;
                for (const Item& it : in.t)
                  for (int x = 0; x <= it.v % 3; ++x) ++counts[x];
                return counted(counts);
              });
}

TEST_CASE("IN and NOT IN follow the changes of both sides") {
  for (const auto& [outer, rows] : {std::pair{"t", &Inputs::t}, {"s", &Inputs::s}}) {
    for (const auto& [inner, values] : {std::pair{"u", &Inputs::u}, {"s", &Inputs::s}}) {
      for (const bool is_negated : {false, true}) {
        const auto expected = [&](const Inputs& in) {
          Lines lines;
          for (const Item& it : in.*rows)
            if ((std::ranges::count(in.*values, it.id, &Item::v) > 0) != is_negated)
              lines.insert(fmt::format("{},{}", it.g, it.v));
          return lines;
        };
        check_query(fmt::format("SELECT g, v FROM {} WHERE id {} IN (SELECT v FROM {} )", outer,
                                is_negated ? "NOT" : "", inner),
                    expected, view_kind);
      }
    }
  }
}

TEST_CASE("NOT IN follows the NULL values of both sides") {
  check_query("SELECT id, v FROM t WHERE NULLIF(v, 0) NOT IN (SELECT NULLIF(v, 1) FROM u WHERE id < 3)", [](Inputs in) {
    std::erase_if(in.u, [](const Item& it) { return it.id >= 3; });
    const auto lists = [&](int v) { return std::ranges::count(in.u, v, &Item::v) > 0; };
    Lines lines;
    for (const Item& it : in.t)
      if (in.u.empty() || (it.v != 0 && !lists(it.v) && !lists(1))) lines.insert(fmt::format("{},{}", it.id, it.v));
    return lines;
  });
}

TEST_CASE("LIMIT with ORDER BY keeps the first rows, of a table or of each row before LATERAL") {
  const auto first_values = [](const Items& items, std::optional<int> g) {
    std::vector<int> values;
    for (const Item& it : items)
      if (it.g == g.value_or(it.g)) values.push_back(it.v);
    std::ranges::sort(values);
    values.resize(std::min<std::size_t>(values.size(), 2));
    return values;
  };
  check_query(
      "SELECT v FROM t ORDER BY v LIMIT 2",
      [&](const Inputs& in) {
        Lines lines;
        for (const int v : first_values(in.t, std::nullopt)) lines.insert(std::to_string(v));
        return lines;
      },
      view_kind);
  check_query(
      "SELECT a.g, v FROM (SELECT DISTINCT g FROM s ) a, LATERAL (SELECT v FROM t WHERE g = a.g ORDER BY v LIMIT 2)",
      [&](const Inputs& in) {
        Lines lines;
        for (int g = 0; g < 5; ++g)
          if (std::ranges::count(in.s, g, &Item::g) > 0)
            for (const int v : first_values(in.t, g)) lines.insert(fmt::format("{},{}", g, v));
        return lines;
      },
      view_kind);
}

TEST_CASE("rows enter and leave a filter on the current time") {
  const std::int64_t now = std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  // A row is present from hour g until hour v.
  Running query(
      fmt::format("SELECT id, v FROM t WHERE NOW() - g * INTERVAL '1' HOUR >= FROM_UNIXTIME({0}) AND "
                  "{0} + v * INTERVAL '1' HOUR > MZ_NOW()",
                  now - (hour_ms / 2)));
  std::mt19937 random(1);
  std::map<int, Item> rows;
  REQUIRE(query.executor().advance_wall_clock(streams::Milliseconds(now)));
  for (int hour = 0; hour < 12; ++hour) {
    for (int i = 0; i < 20; ++i) {
      const Item it{static_cast<int>(random() % 40), static_cast<int>(random() % 10), static_cast<int>(random() % 14)};
      rows[it.id] = it;
      if (i % 5 == 0) rows.erase(it.id);
      query.send("t", it.id, i % 5 == 0 ? std::nullopt : std::optional(fmt::format("{},{}", it.g, it.v)), now);
    }
    Lines lines;
    for (const auto& [id, it] : rows)
      if (it.g <= hour && hour < it.v) lines.insert(fmt::format("{},{}", id, it.v));
    CHECK(query.result() == lines);
    REQUIRE(query.executor().advance_wall_clock(streams::Milliseconds(hour_ms)));
  }
}

TEST_CASE("a stored function keeps its meaning if its name has become that of a built-in one") {
  for (const char* name :
       {"TIMESTAMPDIFF", "NOW", "LOWER", "REGEXP_LIKE", "STDDEV", "UNNEST", "TUMBLE", "LAG", "EXTRACT"}) {
    INFO(name);
    Engine engine;
    MemoryCluster cluster;
    const auto replay = [&](const std::string& text) { REQUIRE(engine.apply({.statement = text})); };
    replay(fmt::format("CREATE FUNCTION {}(a INT, b INT) RETURNS INT RETURN a - b;", name));
    replay(fmt::format("CREATE FUNCTION f(day INT) RETURNS INT RETURN {}(day, 1);", name));
    for (const std::string& text :
         {std::string(
              "CREATE STREAM s (day INT, a ARRAY<INT>) WITH (kafka_topic='s', value_format='JSON', partitions=1);"),
          fmt::format(
              "CREATE STREAM o AS SELECT {0}(day, 1) + f(2) AS x, TRANSFORM(a, hour => {0}(hour, 1)) AS y FROM s;",
              name)}) {
      const auto command = engine.prepare(parse_statement({text}).value(), {}, cluster);
      REQUIRE_MESSAGE(command, command.error().text);
      REQUIRE(engine.apply(*command));
    }
    const Plan& plan = *engine.query_of("O")->plan;
    CHECK(plan.rules.keeps_record_keys);
    CHECK(schema_text(plan.columns) == "`X` INTEGER, `Y` ARRAY<INTEGER>");
  }
}

TEST_CASE("state ends with windows of event time, time bounds and the time to live") {
  const std::string bounds = " ON a.id = b.id AND b.ROWTIME BETWEEN a.ROWTIME AND a.ROWTIME + INTERVAL '1' MINUTE";
  check_state_ends("SELECT a.v, b.v FROM s a JOIN s b" + bounds, "STREAM", {});
  check_state_ends("SELECT a.v, b.v FROM s a LEFT JOIN s b" + bounds, "STREAM", {});
  check_state_ends("SELECT a.v, b.v FROM s a JOIN s b ON a.id = b.id AND a.ROWTIME = b.ROWTIME", "STREAM", {});
  check_state_ends("SELECT a.v, b.v FROM s a LEFT JOIN s b ON a.id = b.id AND a.ROWTIME = b.ROWTIME", "STREAM", {});
  check_state_ends(
      "SELECT a.g, COUNT(*) FROM s a FULL JOIN s b ON a.v = b.v AND b.ROWTIME - a.ROWTIME BETWEEN 0 AND 9 "
      "GROUP BY a.g",
      "TABLE", {});
  check_state_ends(
      "SELECT g, MAX(n) FROM (SELECT g, id, COUNT(DISTINCT v) AS n FROM TUMBLE(s, ROWTIME, INTERVAL '1' HOUR) "
      "GROUP BY g, id, window_end EMIT FINAL) GROUP BY g",
      "TABLE", {});
  check_state_ends("SELECT SUM(v) OVER (PARTITION BY g ORDER BY ROWTIME ROWS 5 PRECEDING) FROM s", "STREAM", {});
  const Properties ttl{{"highwater.state.ttl.ms", std::to_string(hour_ms)}};
  const std::string first =
      "SELECT id, v FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY ROWTIME) AS n FROM s) WHERE n = 1";
  check_state_ends(first, "STREAM", ttl);
  check_state_ends(first, "TABLE", ttl);
  check_state_ends("SELECT id, COUNT(*) FROM s GROUP BY id", "TABLE", ttl);
  check_state_ends("SELECT id, COUNT(DISTINCT g) FROM s GROUP BY id", "TABLE", ttl);
  check_state_ends("SELECT a.v, b.v FROM s a JOIN s b ON a.id = b.id", "STREAM", ttl);
  check_state_ends("SELECT a.v, b.v FROM s a LEFT JOIN s b ON a.id = b.v", "TABLE", ttl);
  check_state_ends("SELECT LAG(v) OVER (PARTITION BY id ORDER BY ROWTIME) FROM s", "STREAM", ttl);
}

}  // namespace highwater::sql
