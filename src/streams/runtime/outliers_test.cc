#include <doctest/doctest.h>

#include <random>

#include "streams/runtime/plan_routes.h"
#include "streams/runtime/task_inputs.h"
#include "streams/runtime/time_sorter.h"

namespace highwater::streams {
namespace {

constexpr std::int64_t noon = 1'700'000'000'000;

TimeSlice unlimited_slice() {
  return {[] { return std::int64_t{0}; }, 1};
}

// A task that emits each window of ten seconds when it closes, and counts the records that it takes.
class WindowedTask final : public TaskHost {
 public:
  WindowedTask() {
    Graph graph;
    graph.ignore_outliers();
    const auto add = [this](const Event&, void* last) {
      *static_cast<std::string_view*>(last) = "w";
      ++taken;
    };
    const NodeId windows = graph.aggregate_windows(graph.source("in", raw_format()),
                                                   Windows::tumbling(Milliseconds(10'000)).final_results(),
                                                   {.initialize = [](void*) {}, .add = add}, {"", raw_format()});
    graph.sink(windows, "out", raw_format());
    plan_ = Plan::create(graph.body()).value();
    task_.emplace(plan_, TaskOptions(), *this).start();
    TaskInput& input = inputs_.partitions.emplace_back();
    input.set_fetched(0);
    input.is_stream = input.passes_future = true;
  }

  // `lag` records are left on the brokers.
  void fetch(const std::vector<std::int64_t>& times, std::int64_t lag = 0) {
    TaskInput& input = inputs_.partitions.front();
    ticks_ += pause;
    input.probes.note_records(ticks_);
    std::vector<kafka::Received> records;
    for (const std::int64_t time : times)
      records.push_back({.offset = input.fetched + std::ssize(records), .timestamp = time, .key = "k", .value = "v"});
    inputs_.expire_future(task(), now, ticks_, 0);
    inputs_.add(task(), input, records, 0, unlimited_slice());
    input.lag = lag;
    process_after(0);
  }
  void process_after(std::int64_t delay) {
    TimeSlice slice = unlimited_slice();
    inputs_.expire_future(task(), now, ticks_ += delay, 0);
    inputs_.process(task(), 0, 0, slice, 1'000);
  }
  TaskInput& input() { return inputs_.partitions.front(); }
  std::int64_t stated_time() { return inputs_.waiting(task(), input()).time; }
  Task& task() { return task_.value(); }
  std::uint64_t held_rows() {
    std::vector<Held> all;
    task().list_held(all);
    return all.empty() ? 0 : all.front().rows;
  }

  Result<void> send(std::size_t, kafka::Record&, NullableBytes) override {
    ++emitted;
    return {};
  }
  Result<bool> read_global(std::size_t, std::string_view, std::string&) override { return false; }
  std::int64_t wall_clock() override { return now; }

  std::int64_t now = noon;
  std::int64_t pause = 10'000;  // between fetches
  int taken = 0;
  int emitted = 0;

 private:
  Plan plan_;
  std::optional<Task> task_;
  TaskInputs inputs_;
  std::int64_t ticks_ = 0;
};

TEST_CASE("a record from the future closes no window, and expires none") {
  WindowedTask own;
  for (std::int64_t second = -60; second < 0; ++second) {
    own.fetch({noon + 1'000 * second});
    if (second == -45) own.fetch({noon + 1'800'000});
  }
  CHECK(own.taken == 61);
  CHECK(own.emitted == 5);
  CHECK(own.held_rows() == 2);
  CHECK(own.task().counters().outliers == 1);
  CHECK(!own.task().watermark().due());
}

TEST_CASE("a run of outliers in old data closes no window, wherever the fetches end") {
  for (unsigned seed = 0; seed < 200; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    std::vector<std::int64_t> times;
    for (std::int64_t second = 0; second < 100; ++second) times.push_back(1'000 * second);
    const std::size_t outliers = 1 + random() % 8;
    times.insert(times.begin() + static_cast<std::ptrdiff_t>(random() % 80), outliers, 1'800'000);
    WindowedTask own;
    for (auto next = times.begin(); next != times.end();) {
      const auto end =
          next + std::min<std::ptrdiff_t>(1 + static_cast<std::ptrdiff_t>(random() % 30), times.end() - next);
      own.fetch({next, end}, times.end() - end);
      next = end;
    }
    CHECK(own.task().counters().late == 0);
    CHECK(own.task().counters().outliers == outliers);
    CHECK(own.emitted == 9);
  }
}

TEST_CASE("a skipped record that is read again after a wait for memory is counted once") {
  WindowedTask windowed;
  for (const std::int64_t offset : {0, 0, 1})
    CHECK(windowed.task().prepare(0, {.offset = offset, .timestamp = -5, .key = "k", .value = "v"}) == -1);
  CHECK(windowed.task().counters().dropped == 2);
}

TEST_CASE("a gap in the data closes windows, also if a few late records follow") {
  WindowedTask own;
  std::vector<std::int64_t> times{0, 600'000, 1, 2, 3};
  times.resize(20, 600'001);
  own.fetch(times);
  CHECK(own.emitted == 1);
  CHECK(own.task().counters().late == 3);
  CHECK(own.task().counters().outliers == 0);
}

TEST_CASE("a task that waits for its writers does not state a wrong time for the records behind it") {
  const auto stated_time = [](const std::vector<std::int64_t>& times) {
    WindowedTask own;
    own.input().has_writers = true;
    own.fetch(times);
    REQUIRE(own.taken == 0);
    return own.stated_time();
  };
  std::vector<std::int64_t> future(20, noon + 1'800'000);
  future.push_back(7);
  CHECK(stated_time(future) <= 7);
  CHECK(stated_time({noon + 1'800'000, 7}) <= 7);
  CHECK(stated_time({1'800'000, 7, 8}) == 7);
  CHECK(stated_time({1'800'000, 1'800'001}) == 1'800'000);
  CHECK(stated_time({49, 56, 9, 70, 7, 35}) == 7);  // the first may be from another writer
}

TEST_CASE("while records come steadily, an outlier closes no window although it is the last of them") {
  WindowedTask own;
  own.pause = 500;
  for (std::int64_t second = 0; second < 40; ++second) {
    own.fetch({1'000 * second});
    if (second != 15) continue;
    own.fetch({1'800'000});
    CHECK(own.stated_time() == 15'000);
  }
  CHECK((own.taken == 41 && own.emitted == 3 && own.task().counters().outliers == 1));
}

TEST_CASE("a gap waits at most a second for the next record, and not at all after a pause") {
  WindowedTask own;
  own.pause = 500;
  for (const std::int64_t time : {0, 1, 600'000}) own.fetch({time});
  CHECK(own.emitted == 0);
  own.process_after(ProbeWait::max_pause_ms);
  CHECK(own.emitted == 1);
  own.fetch({1'200'000});
  CHECK(own.emitted == 2);
  for (const std::int64_t time : {1'800'000, 1'800'001}) own.fetch({time});
  CHECK(own.emitted == 3);
}

TEST_CASE("an outlier that its writer has passed closes no window, although sorting makes it the last record") {
  for (const bool has_outliers : {false, true}) {
    WindowedTask own;
    TaskInput& input = own.input();
    input.has_writers = true;
    const auto timestamp_of = [](const kafka::Received& record) { return record.timestamp; };
    input.set_merge(std::make_unique<TimeSorter>(timestamp_of, 0, Cursors()));
    input.progress.begin_epoch(1, 3, 0);
    input.progress.add({.end = 3, .epoch = 1, .complete = 1, .highest = 2, .has_outliers = has_outliers});
    own.fetch({1, 1'800'000, 2});
    CHECK((own.taken == 3 && own.emitted == (has_outliers ? 0 : 1)));
  }
}

TEST_CASE("only a sort follows the time of records that a filter before it has dropped") {
  for (const bool sorts : {false, true}) {
    WindowedTask windowed;
    Graph graph;
    graph.sort_by_time(graph.source("in", raw_format()), {"", raw_format()}, Milliseconds(10));
    const Plan plan = Plan::create(graph.body()).value();
    Task sorting(plan, {}, windowed);
    sorting.start();
    TaskInputs inputs;
    inputs.partitions.emplace_back().set_fetched(0);
    inputs.partitions.front().progress.add({.newest = 30, .passed = 90});
    CHECK(inputs.drained(sorts ? sorting : windowed.task()).value().newest == (sorts ? 90 : 30));
  }
}

TEST_CASE("event time follows the wall clock if all producers are ahead of it") {
  WindowedTask own;
  for (; own.now < noon + 100'000; own.now += 1'000) own.fetch({own.now + 30'000});
  CHECK(own.taken == 100);
  CHECK(own.emitted == 6);
  CHECK(own.task().watermark().follows_clock());
  own.task().advance_to(own.task().watermark().limit(noon + 200'000));
  CHECK(own.emitted == 9);
  CHECK(!own.task().watermark().due());
}

TEST_CASE("a pause in old data does not let a wrong clock close its windows") {
  WindowedTask own;
  own.fetch({0, noon + 1'800'000});
  CHECK(!own.task().watermark().follows_clock());
}

TEST_CASE("a scope lets operators get ahead of open windows, as far as those behind a repartition allow") {
  const auto lead_with = [](std::optional<Milliseconds> lead) {
    Graph graph;
    const NodeId moved = graph.repartition(graph.source("in", raw_format()), "moved", raw_format());
    Format windowed = raw_format();
    windowed.window = KeyWindow::time;
    graph.set_scope({"part-", lead});
    graph.to_table(moved, {"rows", windowed, Milliseconds(100)});
    const Plan plan = Plan::create(graph.body()).value();
    CHECK(plan.graph.stores.front().name == "part-rows");
    CHECK(max_lead(plan, 0) == max_lead(plan, 1));
    return max_lead(plan, 0);
  };
  CHECK(lead_with(std::nullopt) == 0);
  CHECK(lead_with(Milliseconds(50)) == 50);
  CHECK(lead_with(Milliseconds::max()) == max_time);
}

}  // namespace
}  // namespace highwater::streams
