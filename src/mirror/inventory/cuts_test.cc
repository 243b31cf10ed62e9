#include "mirror/inventory/cuts.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <utility>
#include <vector>

#include "mirror/inventory/group_plan.h"

namespace highwater::connect::mirroring {
namespace {

// Applications that read `in` and write to other topics, a copier that falls behind, and a mirror that restarts.
class CutWorld {
 public:
  explicit CutWorld(unsigned seed) : random_(seed) { add_partition(input_); }

  void act() {
    switch (pick(12)) {
      case 0:
        logs_.at(input_).end += 1 + pick(5);
        break;
      case 1:
      case 2:
      case 3:
        process(groups_[static_cast<std::size_t>(pick(3))]);
        break;
      case 4:
      case 5:
      case 6:
        copy(any_log(), pick(8));
        break;
      case 7:
        disturb();
        break;
      case 8:
      case 9:
        read();
        break;
      default:
        commit();
    }
  }

  // A steady load, and a copy that stays `lag` steps behind.
  void flow(std::size_t steps, std::size_t lag) {
    std::vector<std::map<kafka::Partition, Log>> history;
    for (std::size_t step = 0; step < steps; ++step) {
      ++logs_.at(input_).end;
      for (App& app : groups_) process(app);
      history.push_back(logs_);
      if (step >= lag)
        for (const auto& [partition, log] : history[step - lag])
          copy(logs_.at(partition), log.end - logs_.at(partition).copied);
      read();
      commit();
    }
  }

  void settle() {
    for (auto& [partition, log] : logs_) {
      log.is_stuck = log.is_unconfirmed = false;
      copy(log, log.end);
    }
    is_settled_ = true;
    read();
    commit();
  }

  bool has_followed() const {
    return cuts_.empty() && std::ranges::all_of(groups_, [](const App& app) { return app.target == app.source; });
  }
  std::int64_t distance() const {
    const App& app = groups_.front();
    return app.source.at(input_).offset - (app.target.empty() ? 0 : app.target.at(input_).offset);
  }

 private:
  struct Log {
    std::int64_t end = 0, copied = 0;
    bool is_stuck = false, is_unconfirmed = false;
  };
  struct Output {
    std::int64_t input;
    kafka::Partition partition;
    std::int64_t offset;
  };
  struct App {
    std::string name;
    GroupOffsets source, target;
    OffsetChecksums given;
    std::vector<Output> outputs;
  };

  int pick(int count) { return static_cast<int>(random_() % static_cast<unsigned>(count)); }
  void add_partition(const kafka::Partition& partition) { logs_.try_emplace(partition); }
  Log& any_log() { return std::next(logs_.begin(), pick(static_cast<int>(logs_.size())))->second; }
  static void copy(Log& log, std::int64_t count) {
    if (!log.is_stuck) log.copied = std::min(log.end, log.copied + std::max<std::int64_t>(0, count));
  }

  void process(App& app) {
    const std::int64_t next = app.source.empty() ? 0 : app.source.at(input_).offset;
    if (next == logs_.at(input_).end) return;
    const kafka::Partition output{"out" + std::to_string(pick(topics_)), pick(2)};
    add_partition(output);
    app.outputs.push_back({next, output, logs_.at(output).end++});
    app.source[input_].offset = next + 1;
  }

  void disturb() {
    App& app = groups_[static_cast<std::size_t>(pick(3))];
    const int what = pick(10);
    if (what < 3) any_log().is_stuck = pick(3) == 0;
    if (what == 3 || what == 4) any_log().is_unconfirmed = pick(3) == 0;
    if (what == 5) ++topics_;
    if (what == 6) cuts_.clear();
    if (what == 7) app.source.clear();
    if (what == 8 && !app.source.empty()) app.source.at(input_).offset /= 2;
  }

  void read() {
    Positions positions;
    for (const App& app : groups_)
      if (app.source != app.target || !cuts_.empty()) positions.groups[app.name] = app.source;
    cuts_.add(std::move(positions), {});
    if (!is_settled_ && pick(4) == 0) process(groups_.front());
    Cuts::Ends ends;
    for (const auto& [partition, log] : logs_)
      ends[partition] = log.is_unconfirmed ? std::nullopt : std::optional(log.end);
    if (cuts_.lacks_ends()) cuts_.measure(ends);
  }

  void commit() {
    kafka::Offsets copied;
    CopiedRanges ranges;
    for (const auto& [partition, log] : logs_) {
      copied[partition] = log.copied;
      ranges[partition] = {0, log.copied};
    }
    Positions reached = cuts_.take_reached(copied);
    for (App& app : groups_) {
      if (!reached.groups.contains(app.name)) continue;
      const GroupPlan plan = plan_group({reached.groups.at(app.name), app.target, app.given}, ranges);
      REQUIRE(plan.conflict == "");
      for (const auto& [partition, offset] : plan.commits) app.target[partition] = offset;
      for (const kafka::Partition& partition : plan.removals) app.target.erase(partition);
      app.given = plan.given;
      check_failover(app);
    }
  }

  // Each input that the group would not read again has an output on the target.
  void check_failover(const App& app) const {
    if (app.target.empty()) return;
    std::vector<bool> has_output(static_cast<std::size_t>(app.target.at(input_).offset));
    for (const Output& output : app.outputs)
      if (std::cmp_less(output.input, has_output.size()) && output.offset < logs_.at(output.partition).copied)
        has_output[static_cast<std::size_t>(output.input)] = true;
    REQUIRE(std::ranges::count(has_output, false) == 0);
  }

  std::mt19937 random_;
  const kafka::Partition input_{"in", 0};
  int topics_ = 1;
  bool is_settled_ = false;
  std::map<kafka::Partition, Log> logs_;
  std::vector<App> groups_{{"a"}, {"b"}, {"c"}};
  Cuts cuts_;
};

Positions group_at(std::int64_t offset) { return {.groups = {{"g", {{{"in", 0}, {offset, ""}}}}}}; }

}  // namespace

TEST_CASE("a failover finds no group behind input without output, and groups follow once the copy is complete") {
  for (unsigned seed = 1; seed <= 500; ++seed) {
    CAPTURE(seed);
    CutWorld world(seed);
    for (int step = 0; step < 400; ++step) world.act();
    world.settle();
    CHECK(world.has_followed());
  }
}

TEST_CASE("groups follow a copy that never catches up") {
  for (const std::size_t lag : {1u, 5u, 40u}) {
    CAPTURE(lag);
    CutWorld world(1);
    world.flow(400, lag);
    CHECK(std::cmp_less_equal(world.distance(), 2 * lag + 2));
  }
}

TEST_CASE("a group that was reset does not pass that offset before its new output is copied") {
  const kafka::Partition out{"out", 0};
  Cuts cuts;
  for (const auto& [offset, end] : {std::pair{100, 10}, {20, 11}, {120, 30}}) {
    cuts.add(group_at(offset), {});
    cuts.measure({{out, end}});
  }
  CHECK(cuts.take_reached({{out, 10}}).groups == group_at(20).groups);
  CHECK(cuts.take_reached({{out, 30}}).groups == group_at(120).groups);
}

TEST_CASE("a cut does not wait for a partition that is gone, or for an end that the source has taken back") {
  const kafka::Partition out{"out", 0};
  Cuts cuts;
  cuts.add(group_at(1), {});
  CHECK(cuts.take_reached({}).empty());
  cuts.measure({{out, 10}});
  CHECK(cuts.take_reached({{out, 7}}).empty());
  CHECK(cuts.obstacle()->partition == out);
  cuts.add(group_at(2), {});
  cuts.measure({{out, 7}});
  CHECK(cuts.take_reached({{out, 7}}).groups == group_at(2).groups);
  cuts.add(group_at(3), {});
  cuts.measure({{out, std::nullopt}});
  CHECK(cuts.take_reached({{out, 99}}).empty());
  CHECK(cuts.take_reached({}).groups == group_at(3).groups);
}

}  // namespace highwater::connect::mirroring
