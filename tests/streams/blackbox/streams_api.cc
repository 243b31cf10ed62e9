// The streams runtime against the broker at $SERVERS, with state below $FOLDER. streams_test.py runs it.
#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <map>
#include <random>
#include <stdexcept>
#include <thread>
#include <vector>

#include "streams/driver/test_scenarios.h"
#include "streams_job.h"

namespace highwater::streams {
namespace {

std::int64_t total(const Application& application, const Query& query = {}) {
  std::int64_t sum = 0;
  return StoreReader<Text, std::int64_t>(application, "counts")
                 .select(query, [&](const Text&, std::int64_t n) { sum += n; })
             ? sum
             : -1;
}

// Runs in three parts: the second starts from a checkpoint, the third from the changelogs alone.
void compare_with_driver(Scenario scenario, std::int32_t partitions, const Text& guarantee) {
  CAPTURE(scenario.name);
  Job job(scenario.name + scenario.variant, partitions);
  scenario.prefix = job.id + ".";
  scenario.build(job.topology);
  TestDriver driver = must(TestDriver::open(job.topology));
  kafka::Consumer output = job.output();
  std::map<Text, Text> expected, actual;
  const auto note = [&](std::map<Text, Text>& results, const auto& record) {
    const Text key(record.key.value_or("")), value(record.value.value_or("0"));
    if (scenario.variant == "final" || scenario.name == "streams" || scenario.name == "lookup") {
      results[key + value] += "+";
    } else if ((results[key] = value) == "0") {
      results.erase(key);
    }
  };
  std::mt19937 random(7);
  const bool is_join = scenario.variant != "final" && scenario.variant != "updates";
  std::int64_t now = 100;
  for (const char* instance : {"a", "a", "b"}) {
    for (int i = 0; i < 200; ++i) {
      const Text topic = scenario.prefix + (is_join && random() % 2 == 0 ? "right" : "left");
      const Text key(1, "abcdefgh"[random() % 8]), value = "abcdz"[random() % 5] + std::to_string(++now);
      const kafka::Record record{.topic = topic,
                                 .key = key,
                                 .value = value,
                                 .timestamp = now - (is_join ? 0 : static_cast<int>(random() % 20))};
      must(job.producer.send(record));
      must(driver.pipe(record));
    }
    must(job.producer.flush());
    for (const OutputRecord& record : driver.read(job.id + ".out")) note(expected, record);
    REQUIRE(expected != actual);
    Application application = job.start(instance, {{"processing.guarantee", guarantee}});
    await_consumed(application, 200);
    eventually([&] {
      for (const kafka::Received& record : must(output.poll({}))) note(actual, record);
      return actual == expected;
    });
    must(application.close());
  }
}

TEST_CASE("windows and joins give the test driver's results across restarts") {
  compare_with_driver({"hopping", "final", 20, 5, 4}, 1, "at_least_once");
  compare_with_driver({"sliding", "updates", 10, 0, 4}, 1, "exactly_once_v2");
  compare_with_driver({"session", "updates", 6, 0, 8}, 1, "at_least_once");
  compare_with_driver({"session", "final", 6, 0, 8}, 1, "exactly_once_v2");
  compare_with_driver({"streams", "inner", 9, 20, 5}, 3, "exactly_once_v2");
  compare_with_driver({"lookup", "left"}, 3, "at_least_once");
  compare_with_driver({"foreign", "left"}, 3, "exactly_once_v2");
  compare_with_driver({"regroup", "outer"}, 3, "exactly_once_v2");
}

TEST_CASE("state exceeds the cache and only the tail of the changelog is replayed") {
  Job job("tail", 1);
  job.count_keys();
  const auto run = [&](const Text& instance, int keys, std::int64_t sum) {
    job.send_keys(keys);
    Application application = job.start(instance, {{"statestore.cache.max.bytes", "1048576"}});
    await_consumed(application, static_cast<std::uint64_t>(keys));
    CHECK(total(application) == sum);
    CHECK(application.status().cache_bytes < 2 << 20);
    return application.status().restored;
  };
  CHECK(run("a", 20'000, 20'000) == 0);
  CHECK(run("b", 10, 20'010) >= 20'000);
  CHECK(run("a", 10, 20'020) <= 20);
  for (const auto& file : std::filesystem::recursive_directory_iterator(job.directory("a")))
    if (file.path().extension() == ".sst") std::fstream(file.path()).seekp(20) << "corrupt";
  job.send_keys(10);
  Application repaired = job.start("a");
  eventually([&] { return total(repaired) == 20'030; });
  CHECK(repaired.status().restored >= 20'000);
  CHECK(!Application::delete_cluster_state(job.topology, job.config("a")));
  must(repaired.close());
  must(Application::delete_cluster_state(job.topology, job.config("a")));
  must(Application::delete_local_state(job.config("a")));
  CHECK(std::filesystem::is_empty(job.directory("a")));
  eventually([&] { return !job.admin.describe_topic("tail-counts-changelog"); });
  // The state of "b" belongs to the deleted changelog.
  const Application fresh = job.start("b");
  await_consumed(fresh, 20'030);
  CHECK(total(fresh) == 20'030);
}

TEST_CASE("instances share tasks and a standby takes over") {
  Job job("standby", 4);
  job.count_keys();
  job.send_keys(400);
  const Config more{{"num.standby.replicas", "1"}, {"num.stream.threads", "2"}};
  Application a = job.start("a", more), b = job.start("b", more);
  CHECK(Application::start(job.topology, job.config("a")).error().text.contains("its own state.dir"));
  eventually([&] {
    return total(a) > 0 && total(b) > 0 && total(a) + total(b) == 400 && total(b, {.allows_stale = true}) == 400;
  });
  const Text key = "7";
  eventually([&] {
    const Location where = must(a.locate("counts", &key));
    return where.standbys == std::vector<Text>{where.is_local ? "b" : "a"} &&
           total(where.active == "a" ? a : b, {.key = &key}) == 1 && total(where.is_local ? b : a, {.key = &key}) == -1;
  });
  const std::uint64_t restored = b.status().restored;
  must(a.close());
  eventually([&] { return total(b) == 400; });
  CHECK(b.status().restored - restored < 50);
  b.pause();
  REQUIRE(b.wait(State::paused, patience));
  job.send_keys(400);
  eventually([&] { return b.status().lag == 400; });
  CHECK(total(b) == 400);
  b.resume();
  eventually([&] { return total(b) == 800; });
}

// Two paused instances with one task of each subtopology. All records go to one window task, in 24 MB.
struct UnevenPair {
  static constexpr int records = 2'400;

  UnevenPair(const Text& name, const Config& more) : job(name, 2) {
    job.topology.stream<Text, Text>(name + ".left")
        .group_by([](const Text&) { return Text("all"); })
        .windowed_by(Windows::tumbling(Milliseconds(10)).with_retention(Milliseconds(records)))
        .count({"counts"});
    const Text value(10'000, 'x');
    for (int time = 0; time < records; ++time)
      must(job.producer.send({.topic = name + ".left", .value = value, .partition = time % 2, .timestamp = time}));
    must(job.producer.flush());
    for (const char* instance : {"a", "b"})
      both.push_back(
          job.start(instance, more, {.starts_paused = true, .on_warning = [this](const Text&) { ++warnings; }}));
    const auto is_ready = [](const Status& status) {
      return status.state == State::paused && status.tasks.size() == 2 && status.tasks[0].subtopology == 0 &&
             status.tasks[1].subtopology == 1;
    };
    eventually([&] { return is_ready(both[0].status()) && is_ready(both[1].status()); });
    const Text key = "all";
    if (!must(both[0].locate("counts", &key)).is_local) std::swap(both[0], both[1]);
  }

  std::int64_t counted() const {
    std::int64_t sum = 0;
    must(StoreReader<Windowed<Text>, std::int64_t>(both[0], "counts").all([&](const auto&, std::int64_t n) {
      sum += n;
    }));
    return sum;
  }

  Job job;
  std::atomic<int> warnings = 0;
  std::vector<Application> both;  // the first has the window task
};

TEST_CASE("records of an instance that is far ahead are fetched again, and none becomes late") {
  UnevenPair pair("ahead", {});
  pair.both[0].resume();
  eventually([&] { return pair.both[0].status().tasks[0].inputs[0].committed == UnevenPair::records / 2; });
  CHECK(pair.counted() == 0);
  pair.both[1].resume();
  eventually([&] { return pair.counted() == UnevenPair::records; });
  CHECK((pair.both[0].status().late == 0 && pair.warnings == 0));
}

TEST_CASE("an instance that stays behind delays the others only until the timeout") {
  UnevenPair pair("behind", {{"highwater.time.order.timeout.ms", "300"}});
  pair.both[0].resume();
  eventually([&] { return pair.counted() == UnevenPair::records / 2; });
  CHECK(pair.warnings > 0);
  pair.both[1].resume();
  eventually([&] { return pair.counted() + std::int64_t(pair.both[0].status().late) == UnevenPair::records; });
  CHECK(pair.both[0].status().late > 0);
}

TEST_CASE("a static member that returns does not wait for the idle tasks of the others") {
  Job job("static", 2);
  job.topology.stream<Text, Text>("static.left")
      .group_by([](const Text& value) { return value; })
      .windowed_by(Windows::tumbling(Milliseconds(10)))
      .count();
  const auto start = [&](const char* name) {
    return job.start(name, {{"group.instance.id", name}, {"highwater.time.order.timeout.ms", "3600000"}});
  };
  Application a = start("a"), b = start("b");
  const auto has_read_all = [&](const Application& application) {
    const Status status = application.status();
    const auto is_done = [](const TaskStatus& task) { return task.inputs[0].committed == task.inputs[0].end; };
    return status.state == State::running && status.tasks.size() == 2 && std::ranges::all_of(status.tasks, is_done);
  };
  for (const bool restarts_a : {true, false}) {
    eventually([&] { return has_read_all(a) && has_read_all(b); });
    must((restarts_a ? a : b).close());
    (restarts_a ? a : b) = start(restarts_a ? "a" : "b");
  }
  for (int value = 0; value < 20; ++value) must(job.producer.deliver({"static.left", "k", std::to_string(value)}));
  eventually([&] { return a.status().consumed + b.status().consumed == 40; });
}

TEST_CASE("a result is skipped although its topic's limit was lowered after the start") {
  for (const Text guarantee : {"at_least_once", "exactly_once_v2"}) {
    Job job("lowered-" + guarantee, 1);
    job.topology.stream<Text, Text>(job.id + ".left").to(job.id + ".out");
    const Application application =
        job.start("a", {{"processing.guarantee", guarantee}},
                  {.on_error = [](const RecordError&) { return ErrorAction::skip; }, .on_warning = [](const Text&) {}});
    job.send_keys(1);
    eventually([&] { return application.status().last_progress_time.has_value(); });
    must(job.admin.change_settings(kafka::Owner::topic, job.id + ".out", {{"max.message.bytes", "1000"}}));
    eventually([&] {
      return must(job.admin.describe_settings(kafka::Owner::topic, job.id + ".out"))["max.message.bytes"].value ==
             "1000";
    });
    must(job.producer.deliver({job.id + ".left", "k", Text(2'000, 'x')}));
    eventually([&] { return application.status().errors == 1; });
    must(job.producer.deliver({job.id + ".left", "k", "last"}));
    kafka::Consumer output = job.output();
    Text values;
    eventually([&] {
      for (const kafka::Received& record : must(output.poll({}))) values += record.value.value_or("");
      return values == "xlast";
    });
  }
}

TEST_CASE("a global table is complete before the first record and survives a restart") {
  Job job("global", 3);
  Scenario{.name = "global", .variant = "left", .prefix = "global."}.build(job.topology);
  must(job.producer.deliver({"global.right", "a", "row"}));
  kafka::Consumer output = job.output();
  for (const unsigned consumed : {2U, 1U}) {
    must(job.producer.deliver({"global.left", "k", "a1"}));
    Application application = job.start("a");
    const kafka::Records records = must(output.poll(patience));
    CHECK((records.size() == 1 && records.begin()->value == "a1+row"));
    must(application.close());
    CHECK(application.status().consumed == consumed);
  }
}

TEST_CASE("a global table follows its topic when that is recreated") {
  Job job("reloaded", 1);
  Scenario{.name = "global", .variant = "left", .prefix = "reloaded."}.build(job.topology);
  must(job.producer.deliver({"reloaded.right", "a", "old"}));
  const Application application = job.start("a");
  await_consumed(application, 1);
  must(job.admin.delete_topic("reloaded.right"));
  eventually([&] { return application.status().error.value_or(Error{}).text.contains("reloaded.right"); });
  must(job.admin.create_topic({"reloaded.right", 2}));
  must(must(kafka::Producer::open(job.client)).deliver({"reloaded.right", "b", "new"}));
  await_consumed(application, 2);
  for (const char* value : {"a1", "b1"}) must(job.producer.deliver({"reloaded.left", "k", value}));
  kafka::Consumer output = job.output();
  std::vector<Text> joined;
  eventually([&] {
    for (const kafka::Received& record : must(output.poll({}))) joined.emplace_back(record.value.value_or(""));
    return joined.size() == 2;
  });
  CHECK((!joined[0].contains("old") && joined[1] == "b1+new"));
}

TEST_CASE("auto.offset.reset decides only the first start") {
  Job job("reset", 1);
  job.count_keys();
  must(job.producer.deliver({.topic = "reset.left", .key = "old", .value = "x", .timestamp = 1}));
  job.send_keys(2);
  Application first = job.start("a", {{"auto.offset.reset", "by_duration:PT1H"}});
  await_consumed(first, 2);
  must(first.close());
  must(job.admin.delete_group("reset"));
  job.send_keys(3);
  std::atomic<int> warnings = 0;
  const Application second =
      job.start("b", {{"auto.offset.reset", "latest"}}, {.on_warning = [&](const Text&) { ++warnings; }});
  await_consumed(second, 3);
  CHECK((total(second) == 5 && warnings == 1));
}

TEST_CASE("applications share a runtime, and an idle one still punctuates") {
  const kafka::Runtime runtime = must(kafka::Runtime::open({.event_loops = 1, .active_threads = 1}));
  Job ticking("ticking", 1), counting("counting", 1);
  std::atomic<int> ticks = 0;
  ticking.topology.stream<Text, Text>("ticking.left").process<Text, Text>([&](Context<Text, Text> context) {
    context.schedule(Milliseconds(10), Clock::wall_clock, [&](std::int64_t) { ++ticks; });
    return [](const Record<Text, Text>&) {};
  });
  counting.count_keys();
  const Application first = ticking.start("a", {}, {.runtime = runtime});
  const Application second = counting.start("a", {}, {.runtime = runtime});
  counting.send_keys(3);
  eventually([&] { return ticks > 20 && total(second) == 3 && second.status().last_progress_time; });
  // A consumer and a producer each.
  eventually([&] { return runtime.counters().clients == 4; });
  CHECK(runtime.counters().tasks == 2);
}

TEST_CASE("an idle application gives up its cache when another needs the memory") {
  const auto memory = create_memory_pool(4 << 20, 1 << 20);
  Job idle("idle", 1), busy("busy", 1);
  idle.count_keys();
  busy.count_keys();
  const Config no_deadlines{{"state.checkpoint.interval.ms", "3600000"}, {"repartition.purge.interval.ms", "3600000"}};
  const Application first = idle.start("a", no_deadlines, {.memory = memory});
  for (int keys = 1'000; first.status().cache_bytes < 5 << 19; keys += 1'000) {
    for (int key = keys; key < keys + 1'000; ++key) must(idle.producer.send({"idle.left", std::to_string(key), "x"}));
    await_consumed(first, static_cast<std::uint64_t>(keys));
  }
  const Application second = busy.start("a", {}, {.memory = memory});
  busy.send_keys(20'000);
  eventually([&] { return first.status().cache_bytes <= 2 << 20; });
}

TEST_CASE("an undecodable record stops the application unless the handler skips it") {
  Job job("poison", 1);
  job.topology.stream<Text, std::int16_t>("poison.left").group_by_key().count({"counts"});
  for (const char* value : {"ok", "too long", "ok"}) must(job.producer.deliver({"poison.left", "k", value}));
  Application strict = job.start("a");
  REQUIRE(strict.wait(State::failed, patience));
  CHECK(strict.close().error().text.contains("poison.left-0, offset 1"));
  const Application lenient = job.start("a", {}, {[](const RecordError&) { return ErrorAction::skip; }});
  eventually([&] { return total(lenient) == 2 && lenient.status().errors == 1; });
}

TEST_CASE("a batch that takes longer than a transaction may is committed in parts") {
  for (const bool has_two_inputs : {false, true}) {
    Job job(has_two_inputs ? "slow-merge" : "slow", 1);
    auto input = job.topology.stream<Text, Text>(job.id + ".left");
    if (has_two_inputs) input = input.merge(job.topology.stream<Text, Text>(job.id + ".right"));
    input
        .map_values([](const Text& text) {
          std::this_thread::sleep_for(Milliseconds(500));
          return text;
        })
        .to(job.id + ".out");
    job.send_keys(1000);
    kafka::Consumer output = job.output();
    const Application application = job.start("a");
    std::vector<Text> keys;
    eventually([&] {
      for (const kafka::Received& record : must(output.poll({}))) keys.emplace_back(record.key.value_or(""));
      return keys.size() >= 3;
    });
    keys.resize(3);
    CHECK(keys == std::vector<Text>{"0", "1", "2"});
  }
}

TEST_CASE("an exception in an operator fails the application") {
  Job job("throws", 1);
  job.topology.stream<Text, Text>("throws.left").map_values([](const Text& text) { return std::stoi(text); });
  job.send_keys(1);
  CHECK(Application::run(job.topology, job.config("a")).error().text.contains("threw an exception"));
}

TEST_CASE("a join of topics with different partition counts is refused") {
  Job job("uneven", 1);
  must(job.admin.add_partitions("uneven.right", 2));
  eventually(
      [&] { return job.admin.describe_topic("uneven.right").value_or(kafka::TopicFacts{}).partitions.size() == 2; });
  Scenario{.name = "lookup", .variant = "left", .prefix = "uneven."}.build(job.topology);
  CHECK(Application::start(job.topology, job.config("a")).error().text.contains("1 and 2 partitions"));
}

}  // namespace
}  // namespace highwater::streams
