// Seeded histories of the cut machine. HIGHWATER_HISTORIES sets their number.
#include <doctest/doctest.h>

#include <cstdlib>

#include "streams/cuts/test_history.h"

namespace highwater::streams::test_cuts {
namespace {

std::uint64_t cut_history_count() {
  const char* count = std::getenv("HIGHWATER_HISTORIES");
  return count != nullptr ? std::strtoull(count, nullptr, 10) : 100;
}

TEST_CASE("every read and every written row is a committed state, through crashes, repeats and rebalances") {
  std::uint64_t answers = 0;
  for (std::uint64_t seed = 0; seed < cut_history_count(); ++seed) {
    CAPTURE(seed);
    CutHistory history(seed, Faults::all);
    history.run(2'000);
    history.settle();
    REQUIRE(history.violation == "");
    answers += static_cast<std::uint64_t>(history.answers);
  }
  CHECK(answers > 50 * cut_history_count());
}

TEST_CASE("views of different speeds keep sharing recent cuts under load, beside a paused view") {
  const std::vector<ResultId> results{{"left"}, {"right"}, {"both"}, {"top"}};
  for (std::uint64_t seed = 0; seed < cut_history_count() / 10; ++seed) {
    CAPTURE(seed);
    CutHistory history(seed, Faults::none);
    for (int round = 0; round < 3; ++round) {
      history.run(3'000);
      CHECK(history.age_of(results) < 1'500);
    }
    history.settle();
    REQUIRE(history.violation == "");
  }
}

TEST_CASE("the histories find planted bugs") {
  for (const Bug bug : {Bug::states_repeats, Bug::takes_early_order, Bug::reads_newest_stop, Bug::keeps_no_results}) {
    CAPTURE(static_cast<int>(bug));
    std::string violation;
    for (std::uint64_t seed = 0; seed < 1'000 && violation.empty(); ++seed) {
      CutHistory history(seed, Faults::all, bug);
      history.run(2'000);
      violation = history.violation;
    }
    CHECK(violation != "");
  }
}

TEST_CASE("a stage whose input does not change gets no order, and stays current") {
  using enum CutReport::Kind;
  CutMachine machine;
  machine.apply({.kind = reset, .time = 1}, 0);
  const auto apply = [&](CutReport report) {
    report.epoch = machine.epoch();
    return machine.apply(report, 0);
  };
  const StageId idle{"idle"};
  apply({.ends = {{"quiet", {"id", {3}}}}});
  apply({.kind = join, .stage = idle, .tasks = {0}, .shape = {1, 0, true, {{"quiet", ""}}}});
  REQUIRE(machine.order_of(idle));
  const Cut stop = machine.order_of(idle)->cut;
  apply({.kind = finish, .stage = idle, .tasks = {0}, .cut = stop});
  for (std::int64_t end = 1; end < 1'000; ++end) CHECK(apply({.ends = {{"busy", {"id", {end}}}}}).empty());
  const SharedCut shared = machine.newest_shared(std::array{ResultId{"idle"}}).value_or(SharedCut());
  CHECK(shared.number == machine.newest().number);
  CHECK(shared.stops == std::vector{stop.number});
  CHECK(shared.outdated_at == max_time);
}

TEST_CASE("a stage that marks cuts gets an order for each stir, and replaces the stages of an earlier plan") {
  using enum CutReport::Kind;
  CutMachine machine;
  machine.apply({.kind = reset, .time = 1}, 0);
  const auto apply = [&](CutReport report) {
    report.epoch = machine.epoch();
    const std::set<std::string> changed = machine.apply(report, 0);
    REQUIRE(machine.broken_invariant() == "");
    return changed;
  };
  const StageId earlier{"windows", 0}, marking{"windows", 1}, reader{"total"};
  const StageShape shape{2, 0, true, {}, {"windows"}};
  apply({.kind = join, .stage = earlier, .tasks = {0, 1}, .shape = shape});
  apply({.kind = join, .stage = marking, .tasks = {0, 1}, .shape = shape});
  apply({.kind = join, .stage = reader, .tasks = {0}, .shape = {1, 0, true, {{"windows", "windows"}}}});
  CHECK(!machine.order_of(earlier));
  for (const std::int64_t end : {3, 7}) {
    REQUIRE(machine.order_of(marking));
    const Cut cut = machine.order_of(marking)->cut;
    apply({.kind = finish, .stage = marking, .tasks = {0}, .cut = cut, .ends = {{"windows", {"id", {end - 1}}}}});
    CHECK(!machine.order_of(reader));
    CHECK(apply({.kind = finish, .stage = marking, .tasks = {1}, .cut = cut, .ends = {{"windows", {"id", {end}}}}}) ==
          std::set<std::string>{"windows", "total"});
    CHECK(!machine.order_of(marking));
    REQUIRE(machine.order_of(reader));
    CHECK(machine.order_of(reader)->ends.at("windows").of(0) == end);
    apply({.kind = finish, .stage = reader, .tasks = {0}, .cut = machine.order_of(reader)->cut});
    const auto shared = machine.newest_shared(std::array{ResultId{"windows"}, ResultId{"total"}}).value_or(SharedCut());
    CHECK(shared.number == machine.newest().number);
    CHECK(shared.stops.at(0) == cut.number);
    apply({.kind = stir, .stage = marking});
  }
}

TEST_CASE("a stage skips the cuts at which an input is withheld, in whatever order servers pass the statements on") {
  using enum CutReport::Kind;
  CutMachine machine;
  machine.apply({.kind = reset, .time = 1}, 0);
  const auto apply = [&](CutReport report) {
    report.epoch = machine.epoch();
    machine.apply(report, 0);
  };
  const auto state = [&](std::int64_t time, TopicEnds lines) {
    lines.stated_at = time;
    apply({.ends = {{"invoices", {"id", {time}, false, time}}, {"lines", lines}}});
  };
  const StageId join_stage{"alarm"};
  state(1, {"id", {1}});
  apply({.kind = join, .stage = join_stage, .tasks = {0}, .shape = {1, 0, true, {{"invoices", ""}, {"lines", ""}}}});
  REQUIRE(machine.order_of(join_stage));
  apply({.kind = finish, .stage = join_stage, .tasks = {0}, .cut = machine.order_of(join_stage)->cut});
  state(3, {.is_withheld = true});
  state(2, {"id", {2}});
  state(4, {.is_withheld = true});
  CHECK(!machine.order_of(join_stage));
  state(5, {"id", {9}});
  state(4, {.is_withheld = true});
  REQUIRE(machine.order_of(join_stage));
  CHECK(machine.order_of(join_stage)->ends.at("invoices").of(0) == 5);
  CHECK(!machine.ends_at("lines", "", machine.newest().number)->is_withheld);
}

TEST_CASE("a report that is cut off or damaged is refused or harmless") {
  const CutReport report{.kind = CutReport::Kind::join,
                         .stage = {"view", 1},
                         .tasks = {0},
                         .shape = {1, 0, true, {{"in", ""}}, {"out"}},
                         .ends = {{"in", {"id", {1, 2}}}}};
  const std::string bytes = report.encode();
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    CHECK(!CutReport::decode(bytes.substr(0, at)));
    std::string damaged = bytes;
    damaged[at] = '\x7f';
    CutMachine machine;
    machine.apply({.kind = CutReport::Kind::reset}, 0);
    machine.apply(CutReport::decode(damaged).value_or(report), 1);
    CHECK(machine.broken_invariant() == "");
  }
}

}  // namespace
}  // namespace highwater::streams::test_cuts
