// Chains of streams applications give the batch answer, and say for whom they wait. Part of streams_api.
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <ctime>
#include <map>
#include <random>

#include "streams_job.h"

namespace highwater::streams {
namespace {

using Counts = std::map<Text, Text>;

Counts read_latest(const Job& job) {
  Counts latest;
  kafka::Consumer output = job.output();
  const kafka::Offsets ends = must(output.offsets_for(output.assignment(), kafka::latest));
  const auto is_read = [&](const auto& end) { return must(output.position(end.first)) >= end.second; };
  while (!std::ranges::all_of(ends, is_read))
    for (const kafka::Received& record : must(output.poll(Milliseconds(20))))
      latest[Text(record.key.value_or(""))] = record.value.value_or("");
  return latest;
}

void count_per_second(Topology& topology, const Text& input, const Text& output) {
  topology.stream<Text, Text>(input)
      .group_by([](const Text&) { return Text("all"); })
      .windowed_by(Windows::tumbling(Milliseconds(1'000)))
      .count()
      .to_stream()
      .map([](const Windowed<Text>& key, std::int64_t n) {
        return std::pair(std::to_string(key.window.start), std::to_string(n));
      })
      .to(output);
}

Wait await_wait(const Application& application, const Text& words) {
  Wait found;
  eventually([&] {
    for (const Wait& wait : application.status().waits)
      if (wait.text.contains(words)) found = wait;
    return !found.text.empty();
  });
  return found;
}

// Four applications: the latest price of each item; orders by item; their join; its sum per second.
Topology chain_topology(const Text& name) {
  Topology topology;
  const auto item_of = [](const Text& value) { return value.substr(0, value.find(' ')); };
  if (name == "prices") {
    topology.stream<Text, Text>("chain.right")
        .group_by(item_of)
        .reduce([](const Text&, const Text& later) { return later; })
        .to_stream()
        .to("chain.prices");
  } else if (name == "orders") {
    topology.stream<Text, Text>("chain.left").select_key(item_of).to("chain.orders");
  } else if (name == "join") {
    topology.stream<Text, Text>("chain.orders")
        .join(topology.table<Text, Text>("chain.prices"),
              [](const Text&, const Text& price) { return price.substr(price.find(' ') + 1); })
        .to("chain.priced");
  } else {
    topology.stream<Text, Text>("chain.priced")
        .group_by([](const Text&) { return Text("all"); })
        .windowed_by(Windows::tumbling(Milliseconds(1'000)))
        .aggregate(std::int64_t{0}, [](std::int64_t& sum, const Text& price) { sum += std::stoll(price); })
        .to_stream()
        .map([](const Windowed<Text>& key, std::int64_t sum) {
          return std::pair(std::to_string(key.window.start), std::to_string(sum));
        })
        .to("chain.out");
  }
  return topology;
}

void run_chain_application(const Text& name, const Text& instance) {
  Config config{{"bootstrap.servers", variable("SERVERS")},
                {"application.id", "chain-" + name},
                {"state.dir", variable("FOLDER") + "/chain" + instance},
                {"group.instance.id", instance},
                {"processing.guarantee", "exactly_once_v2"},
                {"commit.interval.ms", "50"},
                {"heartbeat.interval.ms", "100"},
                {"highwater.writers.chain.prices", "chain-prices"},
                {"highwater.writers.chain.orders", "chain-orders"}};
  // The last one learns of the others from the statements of the join.
  if (name == "sums") std::erase_if(config, [](const auto& entry) { return entry.first.starts_with("highwater."); });
  must(Application::run(chain_topology(name), config, {.writers = {{"chain.priced", {"chain-join"}}}}));
}

// This program again, as one instance of an application of the chain.
class ChainProcess {
 public:
  ChainProcess(const Text& name, const Text& instance)
      : variables_{"SERVERS=" + variable("SERVERS"), "FOLDER=" + variable("FOLDER"), "CHAIN_APPLICATION=" + name,
                   "CHAIN_INSTANCE=" + instance} {
    start();
  }
  ~ChainProcess() { kill(); }
  ChainProcess(const ChainProcess&) = delete;
  ChainProcess& operator=(const ChainProcess&) = delete;

  void start() {
    const std::array<const char*, 5> environment{variables_[0].c_str(), variables_[1].c_str(), variables_[2].c_str(),
                                                 variables_[3].c_str(), nullptr};
    pid_ = ::fork();
    if (pid_ != 0) return;
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    ::execle("/proc/self/exe", "streams_api", "-tc=a chain of four*", nullptr, environment.data());
    ::_exit(1);
  }
  void kill() const {
    if (pid_ > 0 && ::kill(pid_, SIGKILL) == 0) ::waitpid(pid_, nullptr, 0);
  }

 private:
  std::array<Text, 4> variables_;
  pid_t pid_ = -1;
};

TEST_CASE("a chain of four applications that start last first equals the batch through kill -9") {
  if (const char* name = std::getenv("CHAIN_APPLICATION"))
    return run_chain_application(name, variable("CHAIN_INSTANCE"));
  Job job("chain", 3);
  for (const char* topic : {"chain.prices", "chain.orders", "chain.priced"}) must(job.admin.create_topic({topic, 3}));
  std::mt19937 random(1);
  std::map<Text, std::int64_t> prices, sums;
  for (std::int64_t time = 0; time < 60'000; ++time) {
    const Text item = std::to_string(random() % 200);
    const auto partition = static_cast<std::int32_t>(std::min(random() % 3, random() % 3));
    const auto send = [&](const char* topic, const Text& value) {
      must(job.producer.send({.topic = topic, .value = value, .partition = partition, .timestamp = time}));
    };
    if (random() % 3 == 0) send("chain.right", item + " " + std::to_string(prices[item] = 1 + time % 97));
    send("chain.left", item);
    if (prices.contains(item)) sums[std::to_string(time / 1'000 * 1'000)] += prices[item];
  }
  must(job.producer.flush());
  Counts expected;
  for (const auto& [start, sum] : sums) expected[start] = std::to_string(sum);

  const auto await_commit = [&](const Text& name, std::int64_t offset) {
    eventually([&] {
      const kafka::Offsets offsets = must(job.admin.group_offsets("chain-" + name, kafka::Admin::Pending::ignore));
      return std::ranges::any_of(offsets, [&](const auto& entry) { return entry.second >= offset; });
    });
  };
  ChainProcess sum("sums", "a"), join("join", "a"), other_join("join", "b");
  await_commit("join", 0);
  ChainProcess orders("orders", "a"), other_orders("orders", "b");
  const auto kill_after_progress = [&](ChainProcess& process, const Text& name) {
    await_commit(name, 1);
    process.kill();
    process.start();
  };
  kill_after_progress(orders, "orders");
  ChainProcess latest("prices", "a");
  kill_after_progress(latest, "prices");
  kill_after_progress(join, "join");
  kill_after_progress(sum, "sums");
  eventually([&] { return read_latest(job) == expected; });

  kafka::Consumer results = must(kafka::Consumer::open({*job.client.begin(), {"auto.offset.reset", "earliest"}}));
  must(results.assign({{"chain.orders", 0}}));
  const kafka::Records first = must(results.poll(patience));
  CHECK(!first.empty());
  CHECK(std::ranges::all_of(first, [](const auto& record) { return record.value && record.headers.empty(); }));
}

TEST_CASE("a window waits for an open transaction, and says so") {
  Job job("open", 2);
  count_per_second(job.topology, "open.left", "open.out");
  kafka::Producer slow = must(kafka::Producer::open({*job.client.begin(), {"transactional.id", "open"}}));
  must(slow.init_transactions());
  must(slow.begin_transaction());
  must(slow.deliver({.topic = "open.left", .value = "x", .partition = 0, .timestamp = 0}));
  Counts expected;
  for (std::int32_t time = 1; time < 5'000; ++time) {
    must(job.producer.send({.topic = "open.left", .value = "x", .partition = time % 2, .timestamp = time}));
    expected[std::to_string(time / 1'000 * 1'000)] = "1000";
  }
  must(job.producer.flush());
  const Application application = job.start("a");
  CHECK(await_wait(application, "open.left-0 up to offset 0").writer == "open");
  must(slow.commit_transaction());
  eventually([&] { return read_latest(job) == expected && application.status().waits.empty(); });
  CHECK(application.status().late == 0);
}

TEST_CASE("a join waits for a writer that has not started or is paused, until it is no writer") {
  Job job("waits", 1), writer("waits-writer", 1);
  writer.topology.stream<Text, Text>("waits-writer.left").to("waits.right");
  job.topology.stream<Text, Text>("waits.left")
      .join<JoinKind::left>(job.topology.table<Text, Text>("waits.right"),
                            [](const Text&, const Text* price) { return price != nullptr ? *price : "none"; })
      .to("waits.out");
  const auto send_both = [&](const Text& price, std::int64_t time) {
    for (const char* topic : {"waits-writer.left", "waits.left"})
      must(job.producer.deliver({.topic = topic, .key = "k", .value = price, .timestamp = time}));
  };
  const auto await_price = [&](const Text& price) { eventually([&] { return read_latest(job)["k"] == price; }); };
  send_both("1", 10);
  Application join = job.start("a", {}, {.writers = {{"waits.right", {"waits-writer"}}}});
  const Wait wait = await_wait(join, "has not reported its progress");
  CHECK((wait.input == "waits.right" && wait.writer == "waits-writer" && !join.status().error));
  Application copy = writer.start("a", {{"processing.guarantee", "at_least_once"}});
  await_price("1");
  copy.pause();
  REQUIRE(copy.wait(State::paused, patience));
  send_both("2", 20);
  await_wait(join, "up to offset 1 of 2");
  copy.resume();
  await_price("2");
  must(copy.close());
  send_both("3", 30);
  await_wait(join, "up to offset 2 of 3");
  join.set_writers({});
  await_consumed(join, 5);
  eventually([&] { return join.status().waits.empty(); });
}

TEST_CASE("a writer's records keep their order for an aggregate, although their timestamps go back") {
  Job job("back", 2), writer("back-writer", 2);
  writer.topology.stream<Text, Text>("back-writer.left").to("back.left");
  job.topology.stream<Text, Text>("back.left")
      .group_by_key()
      .reduce([](const Text&, const Text& later) { return later; })
      .to_stream()
      .to("back.out");
  Counts expected;
  for (std::int32_t number = 0; number < 20; ++number) {
    const Text key = std::to_string(number);
    for (const auto& [value, time] : {std::pair("first", 9), std::pair("last", 5)})
      must(job.producer.send({"back-writer.left", key, expected[key] = value, {}, number % 2, time}));
  }
  must(job.producer.flush());
  std::atomic<int> warnings = 0;
  const Application copy =
      writer.start("a", {{"processing.guarantee", "at_least_once"}, {"acks", "1"}},
                   {.on_warning = [&](const Text& text) { warnings += text.contains("acks=all"); }});
  const Application latest = job.start("a", {{"highwater.writers.back.left", "back-writer"}});
  await_consumed(latest, 40);
  eventually([&] { return read_latest(job) == expected; });
  CHECK(warnings == 1);
}

TEST_CASE("a table's row from the future hides no update of another key") {
  Job job("ahead-row", 1);
  job.topology.stream<Text, Text>("ahead-row.left")
      .join(job.topology.table<Text, Text>("ahead-row.right"), [](const Text&, const Text& price) { return price; })
      .to("ahead-row.out");
  const std::int64_t ahead = std::int64_t{1'000} * (std::time(nullptr) + 1'800);
  must(job.producer.send({"ahead-row.right", "a", "1", {}, 0, 10}));
  must(job.producer.send({"ahead-row.right", "z", "9", {}, 0, ahead}));
  must(job.producer.send({"ahead-row.right", "a", "2", {}, 0, 20}));
  must(job.producer.send({"ahead-row.left", "a", "x", {}, 0, 25}));
  must(job.producer.flush());
  const Application application = job.start("a", {}, {.on_warning = [](const Text&) {}});
  eventually([&] { return !read_latest(job).empty(); });
  CHECK(read_latest(job)["a"] == "2");
}

TEST_CASE("final windows close in every partition, although only one gets later records") {
  Job job("final", 4);
  job.topology.stream<Text, Text>("final.left")
      .group_by([](const Text& value) { return value; })
      .windowed_by(Windows::tumbling(Milliseconds(10)).final_results())
      .count()
      .to_stream()
      .map([](const Windowed<Text>& key, std::int64_t n) { return std::pair(key.key, std::to_string(n)); })
      .to("final.out");
  Counts expected;
  for (int key = 0; key < 20; ++key) {
    must(job.producer.send({.topic = "final.left", .value = std::to_string(key), .timestamp = 5}));
    expected[std::to_string(key)] = "1";
  }
  must(job.producer.flush());
  const Application application = job.start("a", {{"num.stream.threads", "2"}});
  await_consumed(application, 40);
  CHECK(application.status().produced == 0);
  must(job.producer.deliver({.topic = "final.left", .value = "later", .timestamp = 10}));
  eventually([&] { return read_latest(job) == expected; });
}

}  // namespace
}  // namespace highwater::streams
