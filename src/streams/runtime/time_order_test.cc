#include <doctest/doctest.h>
#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <random>

#include "streams/runtime/task_alignment.h"
#include "streams/runtime/topic_limits.h"

namespace highwater::streams {
namespace {

// One partition of an ordered topic, and a consumer of it. Values are the records' times.
class OrderedLog {
 public:
  void write(std::optional<WriterTime> header, std::int64_t time) {
    Entry& entry = entries_.emplace_back(std::to_string(time));
    entry.headers.push_back({"own", "header"});
    if (header) entry.headers.push_back({time_header, header->encode(entry.buffer)});
  }
  void record(std::int32_t writer, std::int64_t time) { write(WriterTime{writer, time}, time); }
  void watermark(std::int32_t writer, std::int64_t time, bool is_behind, std::int32_t generation = 0) {
    write(WriterTime{writer, time, true, is_behind, generation}, -1);
  }
  void fetch(RepartitionMerge& merge, std::size_t count, std::size_t limit, std::int64_t now) {
    position = merge.take_seek().value_or(position);
    std::vector<kafka::Received> records;
    for (; records.size() < count && position < end(); ++position) {
      const Entry& entry = entries_[static_cast<std::size_t>(position)];
      records.push_back({.offset = position, .value = entry.value, .headers = entry.headers});
    }
    merge.add(records, limit, now);
  }
  std::string drain(RepartitionMerge& merge, std::int64_t now) {
    fetch(merge, SIZE_MAX, SIZE_MAX, now);
    expired = merge.expire(now, end());
    std::string values;
    for (; merge.front() != nullptr; merge.pop()) values.append(*merge.front()->value).append(";");
    return values;
  }
  std::int64_t end() const { return std::ssize(entries_); }

  std::int64_t position = 0;
  std::vector<std::int32_t> expired;

 private:
  struct Entry {
    std::string value;
    std::vector<Header> headers = {};
    WriterTime::Buffer buffer = {};
  };
  std::deque<Entry> entries_;
};

TEST_CASE("a merge releases each record once and in order, whatever the writers' speeds, its memory and its restarts") {
  for (unsigned seed = 0; seed < 200; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    const auto writers = static_cast<std::int32_t>(1 + random() % 6);
    const std::size_t limit = std::size_t{1} << (random() % 14);
    std::vector<std::deque<std::int64_t>> inputs(static_cast<std::size_t>(writers));
    std::vector<std::int64_t> expected, actual;
    const auto skewed_writer = [&] { return std::min(random() % inputs.size(), random() % inputs.size()); };
    for (std::int64_t time = 0; expected.size() < 200; time += static_cast<std::int64_t>(random() % 3))
      inputs[skewed_writer()].push_back(expected.emplace_back(time));
    OrderedLog log;
    std::optional<RepartitionMerge> merge;
    std::vector<WatermarkSchedule> schedules;
    std::int32_t generation = 0;
    for (std::int64_t now = 0; actual.size() < expected.size() || merge->position() < log.end(); ++now) {
      REQUIRE(now < 20'000);
      if (!merge || random() % 300 == 0) {
        const RepartitionMerge::Cursors cursors = merge ? merge->cursors() : RepartitionMerge::Cursors();
        log.position = merge ? merge->position() : 0;
        merge.emplace(RepartitionMerge::Options{writers, ++generation, 1'000'000}, log.position, cursors, now);
        schedules.clear();
        for (std::int32_t writer = 0; writer < writers; ++writer)
          schedules.emplace_back(WatermarkSchedule::Options{writer, generation, 20}, now);
      }
      const std::size_t writer = inputs.size() - 1 - skewed_writer();
      std::deque<std::int64_t>& input = inputs[writer];
      if (const auto watermark = schedules[writer].next({input.empty() ? 0 : input.front(), 0, !input.empty()}, now))
        log.write(watermark, -1);
      for (auto count = random() % 4; count > 0 && !input.empty(); --count, input.pop_front())
        log.record(static_cast<std::int32_t>(writer), input.front());
      log.fetch(*merge, random() % 12, limit, now);
      REQUIRE(merge->bytes() <= 2 * limit + 80 * (inputs.size() + 2));
      for (auto count = random() % 6; count > 0 && merge->front() != nullptr; --count, merge->pop()) {
        REQUIRE(merge->front()->headers.size() == 1);
        actual.push_back(std::stoll(std::string(*merge->front()->value)));
      }
    }
    REQUIRE(actual == expected);
  }
}

TEST_CASE("the silent writers of a dead server delay a merge once, and are awaited again when they return") {
  OrderedLog log;
  RepartitionMerge merge({.writers = 3, .timeout_ms = 100}, 0, {}, 0);
  log.record(1, 5);
  log.record(2, 6);
  log.record(0, 9);
  log.watermark(0, 9, false);
  CHECK(log.drain(merge, 10) == "5;");
  CHECK(log.drain(merge, 20) == "");
  CHECK(merge.deadline() == 120);
  CHECK(merge.expire(500, log.end() + 1).empty());
  CHECK(log.drain(merge, 500) == "6;9;");
  CHECK(log.expired == std::vector{1, 2});
  CHECK(log.drain(merge, 510) == "");
  log.watermark(1, 7, true);
  log.watermark(2, 20, true);
  log.record(0, 12);
  log.record(0, 30);
  CHECK(log.drain(merge, 520) == "");
  CHECK(log.drain(merge, 620) == "12;30;");
  CHECK(log.expired == std::vector{1, 2});
}

TEST_CASE("writers that have caught up delay nothing, unless they said so before a rebalance") {
  OrderedLog log;
  RepartitionMerge merge({.writers = 2, .generation = 7, .timeout_ms = 100}, 0, {}, 0);
  log.write(std::nullopt, 50);  // of an earlier release
  log.watermark(1, 1, false, 6);
  log.watermark(0, 1, false, 7);
  log.record(0, 9);
  CHECK(log.drain(merge, 0) == "50;");
  log.watermark(1, 1, false, 7);
  log.watermark(1, 1, true, 6);  // of a member that was removed
  CHECK(log.drain(merge, 0) == "9;");
  CHECK((merge.position() == log.end() && merge.cursors().empty() && !merge.deadline()));
}

TEST_CASE("the records of an earlier release do not overtake those that wait for its watermarks") {
  for (const std::size_t limit : {std::size_t{1}, std::size_t{1} << 20}) {
    OrderedLog log;
    RepartitionMerge merge({.writers = 3, .timeout_ms = 100}, 0, {}, 0);
    std::string expected, actual;
    for (std::int64_t time = 0; time <= 40; ++time) {
      time % 5 == 0 ? log.write(std::nullopt, time) : log.record(static_cast<std::int32_t>(time % 2), time);
      expected += fmt::format("{};", time);
    }
    for (int round = 0; round < 100; ++round) {
      log.fetch(merge, 7, limit, 0);
      for (; merge.front() != nullptr; merge.pop()) actual.append(*merge.front()->value).append(";");
    }
    CHECK(actual == expected);
    // An earlier release that takes the task over knows only the offset.
    CHECK((merge.position() == log.end() && merge.cursors().empty()));
  }
}

TEST_CASE("with max.task.idle.ms, the first writer that gets input gives the others time") {
  OrderedLog log;
  RepartitionMerge merge({.writers = 2, .timeout_ms = 100, .max_idle_ms = 10}, 0, {}, 0);
  for (const std::int32_t writer : {0, 1}) log.watermark(writer, -1, false);
  log.watermark(0, 9, true);
  log.record(0, 9);
  CHECK(log.drain(merge, 50) == "");
  log.record(1, 3);
  CHECK(log.drain(merge, 60) == "3;9;");
}

TEST_CASE("a task writes watermarks only while it is behind and makes progress") {
  WatermarkSchedule schedule({.interval_ms = 10}, 0);
  CHECK(!schedule.next({}, 0).value().is_behind);
  CHECK(!schedule.next({5, 1, true}, 20));
  CHECK(schedule.next({5, 1, true, true}, 21).value().is_behind);
  CHECK((!schedule.next({6, 2, true}, 22) && schedule.due() == 31));
  CHECK(schedule.next({6, 2, true}, 31).value().time == 6);
  CHECK((!schedule.next({6, 2, true}, 99) && !schedule.due()));
  CHECK(!schedule.next({6, 3}, 100).value().is_behind);
}

class RecordingHost final : public TaskHost {
 public:
  Result<void> send(std::size_t, kafka::Record& record, NullableBytes) override {
    sent_ += fmt::format("{}@{};", record.value.value_or("-"), *record.timestamp);
    return {};
  }
  Result<bool> read_global(std::size_t, std::string_view, std::string&) override { return false; }
  std::int64_t wall_clock() override { return 0; }
  std::string take() { return std::exchange(sent_, {}); }

 private:
  std::string sent_;
};

TimeSlice endless_slice() {
  return {[] { return std::int64_t{0}; }, 1};
}

TEST_CASE("aligned tasks take turns by time, and wait for unfetched records only until the timeout") {
  Graph graph;
  graph.sink(graph.source("in", raw_format()), "out", raw_format());
  const Plan plan = Plan::create(graph.body()).value();
  RecordingHost host;
  std::deque<Task> tasks;
  std::array<TaskInputs, 4> inputs;
  std::vector<TaskAlignment::Member> members;
  for (TaskInputs& own : inputs) {
    own.buffers_all = true;
    own.partitions.emplace_back().set_fetched(0);
    tasks.emplace_back(plan, TaskOptions{0, static_cast<std::int32_t>(tasks.size())}, host).start();
    members.push_back({&tasks.back(), &own});
  }
  const auto fetch = [&](std::size_t task, std::int64_t time) {
    TaskInput& input = inputs[task].partitions.front();
    const kafka::Received record{.offset = input.fetched, .timestamp = time, .value = "v"};
    inputs[task].add(tasks[task], input, {&record, 1}, 0, 0, endless_slice());
  };
  TaskAlignment alignment;
  const auto run = [&](std::int64_t now) { return alignment.process(members, {1, 0, 100}, now, endless_slice()); };
  inputs[1].partitions.front().end = inputs[2].partitions.front().end = 2;
  for (const std::int64_t time : {1, 4, 9}) fetch(0, time);
  fetch(1, 3);
  CHECK((run(0).deadline == 100 && host.take().empty()));
  fetch(2, 2);
  CHECK((run(50).deadline == 150 && host.take() == "v@1;v@2;"));
  fetch(2, 8);
  CHECK((run(60).overdue.empty() && host.take() == "v@3;"));
  CHECK(run(160).overdue == std::vector{1});
  CHECK((!run(160).deadline && host.take() == "v@4;v@8;v@9;"));
}

NodeId add_last_value(Graph& graph, NodeId stream, Windows windows) {
  const auto keep = [](const Event&, void* last) { *static_cast<std::string_view*>(last) = "w"; };
  const auto merge = [](void*, const void*) {};
  return graph.aggregate_windows(stream, windows, {.initialize = [](void*) {}, .add = keep, .merge = merge},
                                 {"", raw_format()});
}

NodeId add_outer_join(Graph& graph, NodeId left, NodeId right) {
  return graph.join_streams(
      left, right, JoinKind::outer, {Milliseconds(2), Milliseconds(10), Milliseconds(1)},
      [](const Event&, const void* first, const void* second) { return first != nullptr ? first : second; },
      {"", raw_format()}, {"", raw_format()});
}

TEST_CASE("only a repartition topic before a window or join is ordered, and none in a cycle") {
  Graph graph;
  const auto moved = [&](const char* name) {
    return graph.repartition(graph.source(name, raw_format()), name, raw_format());
  };
  add_last_value(graph, moved("window"), Windows::tumbling(Milliseconds(1)));
  graph.to_table(moved("table"), {"table", raw_format()});
  const NodeId first = graph.to_table(moved("first"), {"first", raw_format()});
  add_outer_join(graph, graph.repartition(first, "second", raw_format()), graph.source("other", raw_format()));
  add_outer_join(graph, moved("self"), graph.source("self", raw_format()));
  const Plan plan = Plan::create(graph.body()).value();
  std::string ordered;
  for (const TopicSpec& topic : plan.graph.topics)
    if (topic.ordered_writer) ordered += topic.name + ";";
  CHECK(ordered == "window-repartition;first-repartition;second-repartition;");
}

void pipe_at(Task& task, std::size_t input, std::string_view key, std::int64_t time) {
  const kafka::Received record{.timestamp = time, .key = key, .value = key};
  task.prepare(input, record);
  task.process(input);
}

TEST_CASE("idle windows close up to the limit, and later windows still take records") {
  const std::pair<Windows, std::int64_t> cases[] = {{Windows::tumbling(Milliseconds(10)), 12},
                                                    {Windows::session(Milliseconds(10)), 16}};
  for (const auto& [windows, closing] : cases) {
    Graph graph;
    const Windows final = windows.with_grace(Milliseconds(2)).final_results();
    graph.sink(add_last_value(graph, graph.source("in", raw_format()), final), "out", raw_format());
    const Plan plan = Plan::create(graph.body()).value();
    RecordingHost host;
    Task task(plan, {}, host);
    task.start();
    pipe_at(task, 0, "k", 3);
    CHECK((task.close_windows(closing - 1) == closing && host.take().empty()));
    CHECK((!task.close_windows(1'000) && host.take() == "w@3;"));
    pipe_at(task, 0, "k", 3);
    pipe_at(task, 0, "k", 17);
    CHECK((!task.close_windows(1'000) && host.take() == "w@17;" && task.counters().late == 1));
  }
}

TEST_CASE("an idle outer join emits each unmatched record when its own window has closed") {
  Graph graph;
  const NodeId left = graph.source("left", raw_format());
  graph.sink(add_outer_join(graph, left, graph.source("right", raw_format())), "out", raw_format());
  const Plan plan = Plan::create(graph.body()).value();
  RecordingHost host;
  Task task(plan, {}, host);
  task.start();
  pipe_at(task, 0, "l", 20);
  pipe_at(task, 1, "r", 21);
  CHECK((task.close_windows(24) == 25 && host.take().empty()));
  CHECK((task.close_windows(31) == 32 && host.take() == "r@21;"));
  CHECK((!task.close_windows(1'000) && host.take() == "l@20;" && task.counters().late == 0));
  pipe_at(task, 1, "l", 22);
  CHECK(task.counters().late == 1);
}

TEST_CASE("a topic's limits refuse exactly the records that a broker would") {
  const TopicLimits limits = TopicLimits::of({{"max.message.bytes", {"1000"}},
                                              {"message.timestamp.after.max.ms", {"10"}},
                                              {"message.timestamp.before.max.ms", {"20"}},
                                              {"cleanup.policy", {"compact,delete"}}});
  const std::string text(5'000, 'x');
  const auto cause = [&](NullableBytes key, std::size_t size, std::int64_t time, records::Codec codec = {}) {
    const kafka::Record record{.key = key, .value = std::string_view(text).substr(0, size), .timestamp = time};
    return limits.refusal(record, 100, codec).value_or(Error()).text;
  };
  CHECK(cause("k", 929, 110) + cause("k", 0, 80) + cause("k", 5'000, 100, records::Codec::lz4) == "");
  CHECK(cause("k", 930, 100).contains("1001 bytes"));
  CHECK(cause("k", 0, 111).contains("future"));
  CHECK(cause("k", 0, 79).contains("past"));
  CHECK(cause(std::nullopt, 0, 100).contains("no key"));
}

}  // namespace
}  // namespace highwater::streams
