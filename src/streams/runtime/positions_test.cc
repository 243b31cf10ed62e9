#include "streams/runtime/positions.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <set>
#include <string>
#include <utility>

#include "common/foundation/base/try.h"
#include "streams/runtime/interval_timer.h"
#include "streams/runtime/position_log.h"

namespace highwater::streams {
namespace {

const kafka::Partition only{"topic", 0};

Result<InputStart> start_of(const InputFacts& input) {
  HW_ASSIGN(const auto starts, choose_starts({&input, 1}));
  return starts.at(input.partition);
}

// One partition, its group's offset, and a task whose changelog has its position.
struct World {
  std::int64_t incarnation = 0;
  std::int64_t end = 3;
  std::optional<std::int64_t> committed;
  std::optional<kafka::Position> logged;
  bool has_unreported_fault = false;
  std::set<std::pair<std::int64_t, std::int64_t>> processed;

  void recreate(bool keeps_late_commit) {
    has_unreported_fault = logged.has_value();
    ++incarnation;
    end = 0;
    if (!keeps_late_commit || committed == 0) committed.reset();
  }

  void run() {
    const std::string id = std::to_string(incarnation);
    const InputStart start = start_of({.partition = only,
                                       .topic_id = id,
                                       .is_new = incarnation > 0,
                                       .is_stateful = true,
                                       .committed = committed,
                                       .remembered = logged,
                                       .configured = kafka::Position{"0", 3}})
                                 .value();
    if (std::exchange(has_unreported_fault, false)) REQUIRE(!start.warning.empty());
    for (std::int64_t offset = std::max<std::int64_t>(start.offset.value_or(end), 0); offset < end; ++offset)
      REQUIRE(processed.emplace(incarnation, offset).second);
    for (std::int64_t offset = incarnation == 0 ? 3 : 0; offset < end; ++offset)
      REQUIRE(processed.contains({incarnation, offset}));
    REQUIRE(!processed.contains({0, 2}));
    committed = end;
    logged = {id, end};
  }
};

TEST_CASE("a stateful task reads each record once through recreated topics and lost offsets") {
  for (unsigned seed = 0; seed < 200; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    World world;
    for (int step = 0; step < 60; ++step) {
      const auto action = random() % 8;
      if (action < 3) {
        world.end += static_cast<std::int64_t>(random() % 4);
      } else if (action == 3) {
        world.recreate(random() % 2 == 0);
      } else if (action == 4) {
        world.committed.reset();
        world.has_unreported_fault = world.logged.has_value();
      } else {
        world.run();
      }
    }
  }
}

TEST_CASE("a start that nothing determines needs repair") {
  const InputFacts lost{
      .partition = {"internal", 0}, .topic_id = "a", .is_stateful = true, .remembered = kafka::Position{"a", 4}};
  const InputFacts unknown[] = {lost, {.partition = only, .topic_id = "b"}};
  CHECK(needs_repair(choose_starts(unknown).error()));
  CHECK(needs_repair(start_of({.partition = only, .is_stateful = true, .has_state_without_positions = true}).error()));
  InputFacts repartition{
      .partition = only, .topic_id = "b", .is_internal = true, .remembered = kafka::Position{"a", 4}};
  CHECK(needs_repair(start_of(repartition).error()));
  repartition.committed = 0;
  CHECK(start_of(repartition).value().offset == 0);
}

TEST_CASE("a stateless task trusts the offset that another instance has committed on a recreated topic") {
  CHECK(start_of({.partition = only, .topic_id = "b", .committed = 4, .remembered = kafka::Position{"a", 4}})
            .value()
            .offset == 4);
}

TEST_CASE("a task continues in a restored topic at its own position, whatever offset the restore has set") {
  for (const bool is_stateful : {false, true})
    for (const std::optional<std::int64_t> committed : {std::optional<std::int64_t>(), {2}, {4}}) {
      InputFacts input{.partition = only,
                       .topic_id = "b",
                       .is_new = true,
                       .is_stateful = is_stateful,
                       .committed = committed,
                       .remembered = kafka::Position{"a", 4},
                       .lineage = api::Lineage::parse("a 6+10")};
      CHECK(start_of(input).value().offset == 4);
      input.remembered = {"a", 9};
      CHECK(start_of(input).value().offset == 16);
      input.committed = 20;
      CHECK(start_of(input).value().offset == 20);
      input.committed = 9;  // it has arrived after the deletion
      CHECK(start_of(input).value().offset == 16);
    }
}

TEST_CASE("a task without a position warns that it may repeat restored records") {
  InputFacts input{.partition = only, .topic_id = "b", .committed = 4, .lineage = api::Lineage::parse("a 6")};
  CHECK(start_of(input).value().warning.contains("processed again"));
  input.committed = 6;
  CHECK(start_of(input).value().warning.empty());
}

TEST_CASE("a task without a store warns of repeated records unless its position is from the log") {
  for (const std::int64_t committed : {2, 5}) {
    InputFacts input{.partition = only,
                     .topic_id = "b",
                     .committed = committed,
                     .remembered = kafka::Position{"a", 4},
                     .lineage = api::Lineage::parse("a 6")};
    CHECK(start_of(input).value().warning.contains("processed again"));
    input.is_logged = true;
    CHECK(!start_of(input).value().warning.contains("processed again"));
    input.is_logged = false;
    input.remembered = {"b", 2};
    CHECK(start_of(input).value().warning.empty());
  }
}

void append(PositionLog& log, const Positions& positions, PositionLog::Earlier earlier) {
  const PositionLog::Record record = PositionLog::record_of(only, positions, earlier);
  log.add(record.key, record.value);
}

TEST_CASE("the position log gives the last position of a partition with its cursors") {
  PositionLog log;
  const kafka::Partition other{"topic", 1};
  const Positions last{{only, {"a", 4}}, {{cursor_topic(only), 1000}, {"", 7}}};
  append(log, {{only, {"a", 2}}, {{cursor_topic(only), 1001}, {"", 3}}}, PositionLog::Earlier::unknown);
  Positions all = last;
  all.insert({{other, {"a", 9}}, {{cursor_topic(other), 1000}, {"", 1}}});
  append(log, all, PositionLog::Earlier::unknown);
  log.add("", "");
  log.add(encode_positions({{only, {"a", 0}}}), encode_positions({{other, {"a", 1}}}));
  CHECK(log.find(only) == last);
  CHECK(log.find(other).empty());
}

TEST_CASE("the position log remembers what was read before a topic was recreated") {
  PositionLog log;
  const kafka::Partition earlier = earlier_partition(only);
  append(log, {{only, {"a", 2}}}, PositionLog::Earlier::unknown);
  // "b" was restored from "a". Then a producer created "c", whose reader had an outdated state directory.
  append(log, {{only, {"b", 5}}, {earlier, {"a:2:6", 0}}}, PositionLog::Earlier::known);
  append(log, {{only, {"c", 1}}, {earlier, {"a:1:0", 0}}}, PositionLog::Earlier::unknown);
  const Positions found = log.find(only);
  const InputFacts input{.partition = only,
                         .topic_id = "d",
                         .is_logged = true,
                         .committed = 0,
                         .remembered = found.at(only),
                         .earlier = found.at(earlier).topic_id,
                         .lineage = api::Lineage::parse("a 8")};
  CHECK(start_of(input).value().offset == 5);
}

TEST_CASE("only a task whose topic was replaced needs its lineage") {
  InputFacts input{.partition = only,
                   .topic_id = "a",
                   .committed = 4,
                   .remembered = kafka::Position{"a", 4},
                   .lineage = failure(Error::Kind::timed_out, "")};
  CHECK(start_of(input).value().offset == 4);
  input.topic_id = "b";
  CHECK(start_of(input).error().kind == Error::Kind::timed_out);
}

TEST_CASE("only the first start follows auto.offset.reset or an offset without a topic id") {
  CHECK(!start_of({.partition = only}).value().offset);
  CHECK(start_of({.partition = only, .is_new = true}).value().offset == kafka::earliest);
  InputFacts configured{.partition = only, .topic_id = "a", .configured = kafka::Position{"", 7}};
  CHECK(start_of(configured).value().offset == 7);
  configured.is_new = true;
  CHECK(start_of(configured).value().offset == kafka::earliest);
}

TEST_CASE("truncated positions are refused") {
  const Positions positions{{only, {"id", 7}}, {{"other", 3}, {"", 0}}};
  const std::string bytes = encode_positions(positions);
  CHECK(decode_positions(bytes) == positions);
  for (std::size_t size = 0; size < bytes.size(); ++size) CHECK(!decode_positions(bytes.substr(0, size)));
}

TEST_CASE("an interval timer has a deadline only while it is armed, and keeps its phase") {
  IntervalTimer timer(100, 1'000);
  CHECK(!timer.is_due(5'000));
  timer.arm(5'030);
  timer.arm(5'150);
  CHECK(timer.due() == 5'100);
  timer.reset(5'160);
  CHECK(!timer.due());
}

}  // namespace
}  // namespace highwater::streams
