#include <doctest/doctest.h>
#include <fmt/format.h>

#include <array>
#include <cmath>
#include <cstdint>
#include <map>
#include <sstream>

#include "streams/driver/test_scenarios.h"

namespace highwater::streams {
namespace {

using Text = std::string;

// Input: "l" or "r", key, value ("-" is null) and timestamp of each record.
Text run(TestDriver& driver, const Text& input) {
  std::istringstream words(input);
  Text side, key, value, output;
  for (std::int64_t time = 0; words >> side >> key >> value >> time;) {
    kafka::Record record{.topic = side == "l" ? "left" : "right", .key = key, .timestamp = time};
    if (value != "-") record.value = value;
    REQUIRE(driver.pipe(record).has_value());
  }
  for (const OutputRecord& record : driver.read("out"))
    output += fmt::format("{}={};", record.key.value_or("-"), record.value.value_or("-"));
  return output;
}

TEST_CASE("each window and join emits its documented results") {
  const struct {
    Scenario scenario;
    Text input, output;
  } cases[] = {
      {{"tumbling", "updates", 10, 10, 2},
       "l k a 1 l k b 11 l k c 2 l k d 12 l k late 3",
       "k@0/10=a;k@10/20=b;k@0/10=a.c;k@10/20=b.d;"},
      {{"hopping", "final", 10, 5}, "l k a 1 l k b 6 l j c 500", "k@0/10=a.b;k@5/15=b;"},
      {{"sliding", "final", 10}, "l k a 20 l k b 25 l j c 500", "k@10/20=a;k@15/25=a.b;k@21/31=b;"},
      {{"session", "updates", 5, 0, 9}, "l k a 0 l k b 8 l k c 4", "k@0/0=a;k@8/8=b;k@0/0=-;k@8/8=-;k@0/8=a.b.c;"},
      {{"streams", "outer", 5, 5}, "l k a 1 r k b 6 r j c 7 l k d 50", "k=a+b;j=null+c;"},
      // A record of another key at the very end of a window does not close it.
      {{"streams", "left", 0, 10}, "l k a 0 l j b 10 r k c 10 r j d 20", "k=a+c;j=b+d;"},
      {{"session", "final", 10}, "l k a 0 l j b 10 l k c 10 l j d 500", "k@0/10=a.c;j@10/10=b;"},
      // Within the grace period, a record waits for its partner.
      {{"streams", "left", 5, 5, 100}, "l j a 50 l k b 10 r k c 12 r j d 50", "k=b+c;j=a+d;"},
      {{"eager", "left", 5, 5}, "l k a 1 r k b 6", "k=a+null;k=a+b;"},
      {{"lookup", "inner"}, "l k a 1 r k b 2 l k c 3 r k - 4 l k d 5", "k=c+b;"},
      {{"tables", "outer"}, "l k a 1 r k b 2 l k - 3 r k - 4", "k=a+null;k=a+b;k=null+b;k=-;"},
      {{"foreign", "inner"}, "l k a1 1 l j a2 1 r a x 2 l k b1 3", "j=a2+x;k=a1+x;k=-;"},
      {{"regroup", "left"}, "l k a1 1 l j a2 1 l k b1 2", "a=1;a=2;a=1;b=1;"},
  };
  for (const auto& [scenario, input, output] : cases) {
    Topology topology;
    scenario.build(topology);
    TestDriver driver = TestDriver::open(topology).value();
    CHECK(run(driver, input) == output);
  }
}

TEST_CASE("stateless operators compose and pass tombstones") {
  Topology topology;
  int seen = 0;
  const auto [small, large] =
      topology.stream<Text, Text>("left").peek([&](const Text&) { ++seen; }).split([](const Text& value) {
        return value.size() < 2;
      });
  large.map([](const Text& key, const Text& value) { return std::pair(value, key); })
      .flat_map([](const Text& key, const Text& value) { return std::map<Text, Text>{{key, value}, {"z", key}}; })
      .repartition()
      .merge(small)
      .to("out");
  TestDriver driver = TestDriver::open(topology).value();
  CHECK(run(driver, "l k a 1 l k bb 2 l k - 3") == "k=a;bb=k;z=bb;k=-;");
  CHECK(seen == 2);
  CHECK(topology.describe().value().text().contains("(topic: stream-0-repartition)"));
}

TEST_CASE("a processor keeps state and punctuates by either clock") {
  for (const Clock clock : {Clock::stream_time, Clock::wall_clock}) {
    Topology topology;
    const KeyValueStore<Text, Text> pending{"pending"};
    const auto batch = [=](Context<Text, Text> context) {
      const auto store = context.store(pending);
      context.schedule(Milliseconds(10), clock, [=](std::int64_t now) {
        store.for_each([&](const Text& key, const Text& value) {
          context.forward(key, value, now);
          store.erase(key);
        });
      });
      return [=](const Record<Text, Text>& record) {
        store.put(*record.key, store.get(*record.key).value_or("") + *record.value);
      };
    };
    topology.stream<Text, Text>("left").process<Text, Text>(batch, {pending}).to("out");
    TestDriver driver = TestDriver::open(topology).value();
    CHECK(run(driver, "l k a 1 l k b 9 l k c 35 l k d 39") == (clock == Clock::stream_time ? "k=a;k=bc;" : ""));
    CHECK(driver.advance_wall_clock(Milliseconds(10)).has_value());
    CHECK(run(driver, "") == (clock == Clock::stream_time ? "" : "k=abcd;"));
  }
}

TEST_CASE("queries select keys and windows") {
  Topology topology;
  Scenario{"tumbling", "updates", 10, 10, 100}.build(topology);
  TestDriver driver = TestDriver::open(topology).value();
  run(driver, "l a 1 1 l b 2 1 l b 3 11 l b 4 21 l bb 5 1");
  const StoreReader<Windowed<Text>, Text> reader(driver, "results");
  Text found;
  const auto note = [&](const Windowed<Text>&, const Text& value) { found += value; };
  CHECK((reader.all(note) && reader.range("a", "b", note) && reader.windows("b", 1, 10, note)));
  CHECK(found == "1234512343");
  CHECK(reader.get("b").value() == "4");
  CHECK(driver.query("result", {}, {}).error().text.contains("Did you mean 'results'"));
}

TEST_CASE("each dropped record is counted once, by its cause") {
  Topology topology;
  topology.stream<Text, Text>("left")
      .group_by_key()
      .windowed_by(Windows::hopping(Milliseconds(20), Milliseconds(10)))
      .count();
  const auto any = [](const Text&) { return true; };
  topology
      .table<Windowed<Text>, Text>("right", {"recent"},
                                   {.windows = Windows::tumbling(Milliseconds(10)), .retention = Milliseconds(30)})
      .filter(any);
  TestDriver driver = TestDriver::open(topology).value();
  run(driver, "l k a 100 l k b 15 l k - 100 l k c -1");
  REQUIRE(driver.pipe({.topic = "left", .value = "d"}).has_value());
  for (const std::int64_t start : {100, 80, 70}) {
    Text key = "k";
    Serde<std::int64_t>().encode(start, key);
    REQUIRE(driver.pipe({.topic = "right", .key = key, .value = "e"}).has_value());
  }
  const Drops drops = driver.drops();
  CHECK(std::array{drops.late, drops.null_key, drops.null_value, drops.invalid_time, drops.expired} ==
        std::array<std::uint64_t, 5>{1, 1, 1, 1, 1});
}

TEST_CASE("a lookup in a cached aggregate counts only the updates that it has missed") {
  Topology topology;
  topology.stream<Text, Text>("left").join(topology.stream<Text, Text>("right").group_by_key().count(),
                                           [](const Text& value, std::int64_t) { return value; });
  LocalExecutor executor = LocalExecutor::open_with(topology, {.combines_updates = true}).value();
  const auto late_after = [&](std::string_view topic, std::int64_t time) {
    REQUIRE(executor.pipe({.topic = topic, .key = "k", .value = "v", .timestamp = time}).has_value());
    return executor.late_records();
  };
  CHECK(late_after("right", 1) == 0);
  CHECK(late_after("left", 5) == 0);
  REQUIRE(executor.flush().has_value());
  CHECK(late_after("right", 3) == 1);
  CHECK(late_after("right", 6) == 1);
}

TEST_CASE("rankings keep a bounded state, and queries find their first rows") {
  Topology topology;
  const auto grouped = topology.stream<Text, Text>("left").group_by_key();
  const auto number = [](const Text& value) { return std::stod(value); };
  grouped.top(3, number, {"lowest"}, SortOrder::ascending);
  grouped.windowed_by(Windows::tumbling(Milliseconds(10)).final_results()).top(3, number);
  TestDriver driver = TestDriver::open(topology).value();
  for (int time = 0; time < 5'000; ++time) {
    run(driver, fmt::format("l k {} {}", time % 1'000 - 500, time));
    REQUIRE(driver.trim_state() < 10'000);
  }
  CHECK(StoreReader<Text, Text>(driver, "lowest").get("k").value() == "-500");
}

TEST_CASE("sort keys are ordered as their values") {
  const auto check_order = [](const auto& ascending) {
    for (const SortOrder order : {SortOrder::ascending, SortOrder::descending}) {
      std::vector<Text> keys;
      for (const auto& value : ascending) {
        SortKey key;
        key.add(value, order);
        key.add(static_cast<std::int64_t>(keys.size() % 2) - 1);
        keys.emplace_back(key.bytes());
      }
      if (order == SortOrder::descending) std::ranges::reverse(keys);
      CHECK(std::ranges::adjacent_find(keys, std::greater_equal()) == keys.end());
    }
  };
  using namespace std::string_view_literals;
  check_order(std::vector<std::int64_t>{INT64_MIN, -1, 0, 1, 256, INT64_MAX});
  check_order(std::vector{-HUGE_VAL, -2.0, -1e-300, 0.0, 1.5, HUGE_VAL, -std::nan("")});
  check_order(std::vector{""sv, "\0"sv, "\0\0"sv, "\1"sv, "a"sv, "a\0"sv, "a\xff"sv, "\xff"sv});
}

TEST_CASE("an invalid topology is refused with its cause") {
  const std::pair<Scenario, Text> cases[] = {{{"hopping", "final", 10, 0}, "must advance"},
                                             {{"hopping", "final", 1'000'000, 1}, "at most 100000 windows"},
                                             {{"streams", "inner", -1}, "negative"},
                                             {{"lookup", "outer"}, "stream-table join cannot be an outer join"},
                                             {{"reduce", "updates", 0, 0, 0, "a/"}, "Invalid topic name"}};
  for (const auto& [scenario, cause] : cases) {
    Topology topology;
    scenario.build(topology);
    CHECK(TestDriver::open(topology).error().text.contains(cause));
  }
  Topology topology;
  topology.stream<Text, Window>("left");
  CHECK(topology.describe().error().text.contains("no serde"));
}

}  // namespace
}  // namespace highwater::streams
