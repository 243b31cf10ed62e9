// Chains of tasks on simulated partitions, with the real statements, tracker, buffers and task inputs.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <list>
#include <random>

#include "common/foundation/base/whole_number.h"
#include "streams/runtime/repartition_merge.h"
#include "streams/runtime/subtopology_progress.h"
#include "streams/runtime/time_header.h"

namespace highwater::streams {
namespace {

constexpr std::int64_t simulated_now = 1'000;  // after all right times
constexpr std::int64_t simulated_horizon = simulated_now + max_clock_skew_ms;

struct SimulatedRecord {
  enum class Fate : std::uint8_t { open, committed, aborted };

  Fate fate = Fate::open;
  std::int64_t time = 0;
  std::vector<Header> headers = {};
  WriterTime::Buffer buffer = {};
};
using Fate = SimulatedRecord::Fate;

struct SimulatedTopic {
  std::int32_t partitions = 1;
  bool is_internal = false;
  std::multiset<std::int64_t> expected = {};  // times
};

// It copies the records of its inputs to its output, except for those that it filters.
struct SimulatedApplication {
  std::string id;
  std::vector<std::string> inputs;
  std::string output;
  bool keeps_order = false;
  bool moves_records = false;  // to other partitions
  std::int64_t filter = 1;
  std::int32_t tasks = 1;
  Plan plan = {};
  kafka::CommittedOffsets offsets = {};
};

struct SimulatedCluster {
  std::int64_t below(std::int64_t limit) { return static_cast<std::int64_t>(random() % static_cast<unsigned>(limit)); }

  std::mt19937 random;
  std::map<std::string, SimulatedTopic> topics = {};
  std::map<kafka::Partition, std::deque<SimulatedRecord>> logs = {};
  std::map<std::string, SimulatedApplication> applications = {};
  Writers writers = {};
};

// One task in a worker of its own, with exactly-once.
class SimulatedWorker final : public TaskHost {
 public:
  SimulatedWorker(SimulatedCluster& cluster, SimulatedApplication& application, std::int32_t partition)
      : cluster_(cluster),
        application_(application),
        partition_(partition),
        limit_(std::size_t{64} << cluster.below(10)) {
    restart();
  }

  void step(bool may_fail) {
    const std::int64_t action = cluster_.below(400);
    if (epoch_) {
      if (action < 200) end_observation();
    } else if (action < 2 && may_fail) {
      if (action == 0) commit();  // a rebalance
      restart();
    } else if (action < 40) {
      commit();
    } else if (action < 200) {
      for (TaskInput& input : inputs_.partitions) fetch(input);
    } else {
      process();
    }
  }

  Result<void> send(std::size_t, kafka::Record& record, NullableBytes) override {
    const std::int64_t time = record.timestamp.value();
    if (application_.keeps_order) REQUIRE(time >= time_.time);
    if (time <= simulated_now) time_.time = time;
    if (time % application_.filter != 0) return {};
    const SimulatedTopic& topic = cluster_.topics.at(application_.output);
    // The first records of a task that moves some may all stay.
    const auto target = static_cast<std::int32_t>(
        (application_.moves_records && cluster_.below(3) == 0 ? cluster_.below(8) : partition_) % topic.partitions);
    time_.mixes = time_.mixes || target != partition_;
    SimulatedRecord& written = cluster_.logs[{application_.output, target}].emplace_back(Fate::open, time);
    if (topic.is_internal)
      written.headers.push_back({time_header, WriterTime{partition_, time}.encode(written.buffer)});
    transaction_.push_back(&written);
    return {};
  }
  Result<bool> read_global(std::size_t, std::string_view, std::string&) override { return false; }
  std::int64_t wall_clock() override { return simulated_now; }

 private:
  Route route_of(const std::string& topic) const {
    return {0,
            cluster_.topics.at(topic).partitions,
            cluster_.topics.at(topic).is_internal,
            application_.keeps_order,
            std::set{name_hash(application_.output)},
            cluster_.writers[topic]};
  }

  void end_transaction(Fate fate) {
    for (SimulatedRecord* record : std::exchange(transaction_, {})) record->fate = fate;
  }

  void restart() {
    end_transaction(Fate::aborted);
    inputs_ = {};
    time_ = {};
    task_.emplace(application_.plan, TaskOptions{0, partition_}, *this).start();
    ProgressTracker::Options options{.application = application_.id};
    for (const std::string& topic : application_.inputs) {
      options.routes[topic] = route_of(topic);
      if (partition_ >= cluster_.topics.at(topic).partitions) continue;
      TaskInput& input = inputs_.partitions.emplace_back();
      input.partition = {topic, partition_};
      input.index = static_cast<std::size_t>(&topic - application_.inputs.data());
      input.is_internal = cluster_.topics.at(topic).is_internal;
      input.passes_future = input.is_stream = true;
      input.has_writers = application_.keeps_order && !cluster_.writers[topic].empty();
      options.inputs.insert(input.partition);
      resume(input);
    }
    progress_.emplace(std::move(options), 0);
    inputs_.expire_future(*task_, simulated_now, 0, 0);
  }

  void resume(TaskInput& input) {
    const auto found = application_.offsets.find(input.partition);
    const bool is_new = found == application_.offsets.end();
    const Statement stated = is_new ? Statement() : Statement::decode(found->second.metadata).value();
    time_ = stated.task;
    input.set_fetched(is_new ? 0 : found->second.offset);
    if (!input.is_internal) return (void)order_mixed_input(*task_, input, stated.cursors);
    const std::int32_t writers = cluster_.applications.at(*cluster_.writers[input.partition.topic].begin()).tasks;
    input.set_merge(std::make_unique<RepartitionMerge>(RepartitionMerge::Options{writers, false, simulated_horizon},
                                                       input.fetched, stated.cursors));
  }

  void commit() {
    end_transaction(Fate::committed);
    for (const TaskInput& input : inputs_.partitions) {
      const Statement statement{1,
                                1,
                                static_cast<std::int32_t>(application_.inputs.size()),
                                route_of(input.partition.topic),
                                time_,
                                input.merge ? input.merge->cursors() : Cursors(),
                                inputs_.waiting(*task_, input)};
      application_.offsets[input.partition] = {input.position(), statement.encode()};
    }
  }

  void fetch(TaskInput& input) {
    // A worker's limit is above what will_fetch() relies on.
    if (input.bytes() > limit_ && !input.must_read() && (input.merge || !input.is_awaited)) return;
    const std::deque<SimulatedRecord>& log = cluster_.logs[input.partition];
    std::vector<kafka::Received> records;
    std::int64_t position = input.fetched;
    for (std::int64_t count = cluster_.below(12); count > 0 && position < std::ssize(log); ++position) {
      const SimulatedRecord& record = log[static_cast<std::size_t>(position)];
      if (record.fate == Fate::open) break;
      if (record.fate == Fate::aborted) continue;
      records.push_back({.offset = position, .timestamp = record.time, .value = "v", .headers = record.headers});
      --count;
    }
    if (!records.empty()) inputs_.add(*task_, input, records, limit_, slice());
    input.set_fetched(position);
    REQUIRE((input.bytes() <= 2 * limit_ + 4'000 || (!input.merge && input.is_awaited)));
  }

  void process() {
    inputs_.clear_blocks();
    inputs_.expire_future(*task_, simulated_now, 0, 0);
    TimeSlice endless = slice();
    inputs_.process(*task_, 0, 0, endless, static_cast<int>(1 + cluster_.below(20)));
    for (TaskInput& input : inputs_.partitions) input.take_seek();
    if (!inputs_.needs_observation()) return;
    epoch_ = progress_->begin(all_, 0);
    std::set<std::string> fetched;
    for (std::set<std::string> needed; fetched != (needed = progress_->tracker().applications()); fetched = needed)
      for (const std::string& id : needed) progress_->tracker().set_offsets(id, cluster_.applications.at(id).offsets);
  }

  // The others have run since the offsets were fetched.
  void end_observation() {
    kafka::Results<kafka::Partition, std::int64_t> ends;
    for (const kafka::Partition& partition : progress_->tracker().partitions())
      ends[partition] = std::ssize(cluster_.logs[partition]);
    progress_->tracker().set_ends(std::exchange(epoch_, std::nullopt).value(), ends);
    progress_->end(all_);
    for (TaskInput& input : inputs_.partitions)
      if (input.has_writers) order_mixed_input(*task_, input, {});
  }

  static TimeSlice slice() {
    return {[] { return std::int64_t{0}; }, 1};
  }

  SimulatedCluster& cluster_;
  SimulatedApplication& application_;
  std::int32_t partition_;
  std::size_t limit_;
  std::optional<Task> task_;
  TaskInputs inputs_;
  std::array<TaskInputs*, 1> all_{&inputs_};
  std::optional<SubtopologyProgress> progress_;
  std::optional<std::int64_t> epoch_;  // during an observation
  TaskTime time_;
  std::vector<SimulatedRecord*> transaction_;
};

// It reads one or two earlier topics, and writes a new one or that of the application before it.
void add_application(SimulatedCluster& cluster, int number, std::vector<std::string>& readable) {
  const std::string id = fmt::format("a{}", number);
  SimulatedApplication& application = cluster.applications[id];
  const bool inserts = number > 0 && cluster.below(5) == 0 && !cluster.topics.at(readable.back()).is_internal;
  const std::int64_t choices = std::ssize(readable) - (inserts ? 1 : 0);
  std::set<std::string> inputs;
  for (std::int64_t count = 1 + cluster.below(2); count > 0; --count)
    inputs.insert(readable[static_cast<std::size_t>(std::max(cluster.below(choices), cluster.below(choices)))]);
  application = {id, {inputs.begin(), inputs.end()}, inserts ? readable.back() : "out" + id};
  if (!inserts) {
    cluster.topics[application.output] = {static_cast<std::int32_t>(1 + cluster.below(3)), cluster.below(3) == 0};
    readable.push_back(application.output);
  }
  application.keeps_order =
      inputs.size() > 1 || cluster.topics[application.output].is_internal || cluster.below(2) == 0;
  application.moves_records = cluster.below(2) == 0;
  application.filter = 1 + cluster.below(2) * cluster.below(8);
  cluster.writers[application.output].insert(id);
  Graph graph;
  graph.ignore_outliers();
  std::optional<NodeId> all;
  for (const std::string& topic : inputs) {
    const NodeId source = graph.source(topic, raw_format());
    all = all ? graph.merge(*all, source) : source;
    application.tasks = std::max(application.tasks, cluster.topics[topic].partitions);
    application.keeps_order = application.keeps_order || cluster.topics[topic].is_internal;
    for (const std::int64_t time : cluster.topics[topic].expected)
      if (time % application.filter == 0) cluster.topics[application.output].expected.insert(time);
  }
  graph.sink(all.value(), application.output, raw_format());
  application.plan = Plan::create(graph.body()).value();
}

bool has_all_results(SimulatedCluster& cluster) {
  return std::ranges::all_of(cluster.topics, [&](const auto& entry) {
    std::multiset<std::int64_t> actual;
    for (std::int32_t index = 0; index < entry.second.partitions; ++index)
      for (const SimulatedRecord& record : cluster.logs[{entry.first, index}])
        if (record.fate == Fate::committed) actual.insert(record.time);
    REQUIRE(std::ranges::includes(entry.second.expected, actual));
    return actual == entry.second.expected;
  });
}

// One record in `wrong_clocks` is from the future.
void run_chain(unsigned seed, std::int64_t wrong_clocks = 0) {
  constexpr std::int64_t records = 120;
  SimulatedCluster cluster{std::mt19937(seed)};
  std::vector<std::string> readable{"s0", "s1"};
  for (const std::string& source : readable) cluster.topics[source] = {static_cast<std::int32_t>(1 + cluster.below(3))};
  std::vector<kafka::Partition> places;
  std::vector<std::int64_t> times;
  for (std::int64_t number = 0; number < records; ++number) {
    times.push_back(number + (wrong_clocks > 0 && cluster.below(wrong_clocks) == 0 ? 1'000'000 : 0));
    const std::string& source = readable[cluster.below(4) == 0 ? 1 : 0];
    const std::int32_t count = cluster.topics[source].partitions;
    places.push_back({source, static_cast<std::int32_t>(std::min(cluster.below(count), cluster.below(count)))});
    cluster.topics[source].expected.insert(times.back());
  }
  std::list<SimulatedWorker> workers;
  for (int number = 0; number < 4; ++number) add_application(cluster, number, readable);
  for (auto& [id, application] : cluster.applications)
    for (std::int32_t partition = 0; partition < application.tasks; ++partition)
      workers.emplace_back(cluster, application, partition);
  std::map<SimulatedWorker*, std::int64_t> stopped_until;
  std::vector<SimulatedRecord*> open;
  std::int64_t written = 0;
  for (std::int64_t round = 0; round % 200 != 199 || !has_all_results(cluster); ++round) {
    REQUIRE(round < 40'000);
    for (std::int64_t count = cluster.below(30) == 0 ? cluster.below(40) : 0; count > 0 && written < records; --count) {
      SimulatedRecord& record = cluster.logs[places[static_cast<std::size_t>(written)]].emplace_back();
      record = {cluster.below(20) == 0 ? Fate::open : Fate::committed, times[static_cast<std::size_t>(written++)]};
      open.push_back(&record);
    }
    if (cluster.below(100) == 0)
      for (SimulatedRecord* record : std::exchange(open, {})) record->fate = Fate::committed;
    for (SimulatedWorker& worker : workers) {
      if (round < 1'500 && cluster.below(round == 0 ? 3 : 500) == 0)
        stopped_until[&worker] = round + cluster.below(400);
      if (round >= stopped_until[&worker]) worker.step(round < 3'000);
    }
  }
}

unsigned chain_seeds() {
  const char* const asked = std::getenv("HIGHWATER_SEEDS");
  return whole_number<unsigned>(asked != nullptr ? asked : "").value_or(60);
}

TEST_CASE("chains and diamonds process each record once and in time order, through delays, crashes and rebalances") {
  run_chain(169);  // a filter stated its time before its input became mixed
  for (unsigned seed = 0; seed < chain_seeds(); ++seed) {
    CAPTURE(seed);
    run_chain(seed);
  }
}

TEST_CASE("records from the future change the order of no others in a chain") {
  run_chain(90, 10);    // one that waited for its writer hid records that were not fetched
  run_chain(169, 40);   // so did a record of a task that had not yet stated that it mixes partitions
  run_chain(2088, 10);  // a merge skipped the records behind one
  for (unsigned seed = 0; seed < chain_seeds(); ++seed) {
    CAPTURE(seed);
    run_chain(seed, seed % 2 == 0 ? 10 : 40);
  }
}

kafka::CommittedOffset stated(std::int64_t offset, const std::string& output, std::set<std::string> writers = {},
                              TaskTime task = {}) {
  return {offset, Statement{1, 1, 1, {0, 1, false, false, std::set{name_hash(output)}, writers}, task}.encode()};
}

// All partitions end at offset 5.
void observe_once(ProgressTracker& tracker, std::int64_t epoch,
                  const std::map<std::string, Result<kafka::CommittedOffsets>>& groups) {
  for (const auto& [id, offsets] : groups) tracker.set_offsets(id, offsets);
  kafka::Results<kafka::Partition, std::int64_t> ends;
  for (const kafka::Partition& partition : tracker.partitions()) ends[partition] = 5;
  tracker.set_ends(epoch, ends);
}

TEST_CASE("a wait names its first cause") {
  using Group = kafka::CommittedOffsets;
  ProgressTracker tracker({.inputs = {{"c", 0}}, .writers = {{"c", {"second"}}}});
  const auto cause = [&](const Result<Group>& first) {
    observe_once(tracker, 1, {{"first", first}, {"second", Group{{{"b", 0}, stated(4, "c", {"first"})}}}});
    const Obstacle obstacle = tracker.obstacle("c").value();
    return fmt::format("{} {}: {}", tracker.frontier({"c", 0}).has_value(), obstacle.application, obstacle.text);
  };
  CHECK(cause(Group()).starts_with("false first: application 'first' has not reported its progress"));
  CHECK(cause(Group{{{"a", 0}, {5, ""}}}).contains("has not reported its progress"));
  CHECK(cause(failure(Error::Kind::refused, "No right")).ends_with("cannot be observed: No right"));
  CHECK(cause(Group{{{"a", 0}, stated(5, "other")}})
            .ends_with("is declared as a writer of 'b', but does not write to it"));
  CHECK(cause(Group{{{"a", 0}, stated(3, "b")}}) ==
        "true first: application 'first' has committed a-0 up to offset 3 of 5");
  CHECK(cause(Group{{{"a", 0}, stated(5, "b")}}).starts_with("true second:"));
}

TEST_CASE("an open window upstream holds the frontier, and a writer that waits for the reader does not") {
  using Group = kafka::CommittedOffsets;
  const Routes own{{"c", {0, 1, false, true, std::set{name_hash("d")}, std::set<std::string>{"second", "loop"}}}};
  ProgressTracker tracker({.inputs = {{"c", 0}}, .application = "reader", .routes = own});
  observe_once(tracker, 7,
               {{"first", Group{{{"a", 0}, stated(5, "b", {}, {.held = 59})}}},
                {"second", Group{{{"b", 0}, stated(5, "c", {"first"}, {.newest = 30, .disorder = 10})}}},
                {"loop", Group{{{"d", 0}, stated(0, "c", {"reader"})}}}});
  const Frontier frontier = tracker.frontier({"c", 0}).value();
  CHECK((frontier.complete == 7 && frontier.time == max_time && frontier.held == 59 && frontier.newest == 20));
  CHECK(tracker.holder("c").value().application == "first");
}

TEST_CASE("a writer with unfinished work counts only as far as its last finished commit") {
  ProgressTracker tracker({.inputs = {{"c", 0}}, .writers = {{"c", {"join"}}}});
  const auto complete_at = [&](std::int64_t finished) {
    Statement busy = Statement::decode(stated(5, "c", {}, {.is_unfinished = true}).metadata).value();
    busy.finished = finished;
    observe_once(tracker, 2, {{"join", kafka::CommittedOffsets{{{"b", 0}, {5, busy.encode()}}}}});
    return tracker.frontier({"c", 0}).value().complete;
  };
  CHECK(complete_at(-1) == 0);
  CHECK(complete_at(4) == 0);
  CHECK(complete_at(5) == 2);
}

TEST_CASE("a writer that holds only later records back delays no earlier one") {
  using Group = kafka::CommittedOffsets;
  ProgressTracker tracker({.inputs = {{"c", 0}}, .writers = {{"c", {"second"}}}});
  Statement second = Statement::decode(stated(3, "c", {"first"}).metadata).value();
  second.waiting = {5, 70};
  observe_once(tracker, 2,
               {{"first", Group{{{"a", 0}, stated(5, "b")}}}, {"second", Group{{{"b", 0}, {3, second.encode()}}}}});
  const Frontier frontier = tracker.frontier({"c", 0}).value();
  CHECK((frontier.complete == 0 && frontier.read == 2 && frontier.waiting == 70));
}

TEST_CASE(
    "a reader learns how far the records of a filter have come, and that a task before it has passed an outlier") {
  using Group = kafka::CommittedOffsets;
  ProgressTracker tracker({.inputs = {{"c", 0}}, .writers = {{"c", {"filter"}}}});
  const auto frontier_at = [&](std::int64_t epoch, std::int64_t filtered) {
    observe_once(tracker, epoch,
                 {{"first", Group{{{"a", 0}, stated(5, "b", {}, {.newest = 90, .has_outliers = true})}}},
                  {"filter", Group{{{"b", 0}, stated(filtered, "c", {"first"}, {.newest = 30})}}}});
    return tracker.frontier({"c", 0}).value();
  };
  const Frontier behind = frontier_at(1, 4);
  CHECK((behind.passed == 30 && !behind.shows_outlier(1, 60'000)));
  const Frontier done = frontier_at(2, 5);
  CHECK((done.passed == 90 && done.newest == 30 && done.shows_outlier(2, 60'000)));
  CHECK((!done.shows_outlier(3, 60'000) && !done.shows_outlier(2, 30)));
}

TEST_CASE("another partition's time counts only behind a step that moves records between partitions") {
  const auto group = [](const std::string& input, const std::string& output, const std::set<std::string>& writers,
                        const std::vector<TaskTime>& tasks) {
    const Route route{0, 2, false, false, std::set{name_hash(output)}, writers};
    return kafka::CommittedOffsets{{{input, 0}, {5, Statement{1, 1, 1, route, tasks[0]}.encode()}},
                                   {{input, 1}, {5, Statement{1, 1, 1, route, tasks[1]}.encode()}}};
  };
  // Partition 1 has results up to time 90, and partition 0 up to time 10.
  const auto newest_behind = [&](const TaskTime& first) {
    ProgressTracker tracker({.inputs = {{"c", 0}}, .writers = {{"c", {"second"}}}});
    const TaskTime ahead{.time = 90, .newest = 90};
    observe_once(tracker, 1,
                 {{"first", group("a", "b", {}, {first, ahead})},
                  {"second", group("b", "c", {"first"}, {{.time = 10, .newest = 10}, ahead})}});
    return tracker.frontier({"c", 0}).value().newest;
  };
  CHECK(newest_behind({.time = 10, .newest = 10}) == 10);
  CHECK(newest_behind({.time = 50, .newest = 10}) == 50);  // a filter has dropped the later records
  CHECK(newest_behind({.dropped = 50}) == 50);             // or all of them
  CHECK(newest_behind({.time = 99, .newest = 10}) == 90);
  CHECK(newest_behind({.time = 10, .newest = 10, .mixes = true}) == 90);
}

TEST_CASE("a statement is read with and without the last field, which release 1.1.0 added") {
  const std::string earlier = "hw1;7;3;1;0;2;s;-1;-1;-1;0;4;-1;9;;";
  Statement statement = Statement::decode(earlier).value();
  CHECK(statement.task.dropped == -1);
  statement.task.dropped = 1'700'000'000'000;
  CHECK(Statement::decode(earlier + ";1700000000000") == statement);
  CHECK(Statement::decode(statement.encode()) == statement);
}

TEST_CASE("a statement fits the brokers' limit, and any other text is none") {
  Statement statement{UINT32_MAX, INT32_MAX, 5'000, {4'999, 100'000, true, true}, {max_timestamp, 7, 8, 9, true, true}};
  for (std::int32_t lane = 0; lane <= max_stated_lanes; ++lane) statement.cursors[lane] = 999'999'999'999'999;
  for (std::uint32_t size = 0; size < 100; ++size) {
    const std::string text = statement.encode();
    REQUIRE(text.size() <= 4'096);
    const Statement read = Statement::decode(text).value();
    REQUIRE((read.task == statement.task && read.cursors == statement.cursors));
    REQUIRE((size > 20 || read == statement));
    REQUIRE((size < 90 || (!read.route.outputs && !read.route.writers)));
    statement.route.outputs.value().insert(UINT32_MAX - size);
    statement.route.writers.value().insert(fmt::format("application-{}", size));
  }
  for (const char* text : {"", "hw1", "hw2;1;1;1;0;1;;0;0;0;0;0;0;;;", "hw1;1;1;1;0;0;;0;0;0;0;0;0;;;",
                           "hw1;1;1;1;0;1;;0;0;0;0;0;0;;;1:-1"})
    CHECK(!Statement::decode(text));
}

}  // namespace
}  // namespace highwater::streams
