// Clients on one runtime, against the node in $SERVERS, where only the user "admin" has rights. runtime_test.py runs
// it with a time limit, and restarts the node when it is asked to.
#include <doctest/doctest.h>
#include <highwater/runtime.h>
#include <highwater/share_consumer.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <random>
#include <string>
#include <thread>
#include <vector>

namespace highwater::kafka {
namespace {

Config config(Config settings = {}, const std::string& user = "admin", const std::string& password = "secret") {
  settings.insert({{"bootstrap.servers", std::getenv("SERVERS")},
                   {"security.protocol", "SASL_PLAINTEXT"},
                   {"sasl.mechanism", "PLAIN"},
                   {"sasl.jaas.config", "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"" +
                                            user + "\" password=\"" + password + "\";"}});
  return settings;
}

std::ptrdiff_t entries(const char* folder) { return std::distance(std::filesystem::directory_iterator(folder), {}); }
std::ptrdiff_t threads() { return entries("/proc/self/task"); }
std::ptrdiff_t descriptors() { return entries("/proc/self/fd"); }

template <class Condition>
void wait_until(Condition condition, int line = __builtin_LINE()) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(2);
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) FAIL("the condition in line ", line, " did not come true");
    std::this_thread::sleep_for(Milliseconds(5));
  }
}

void create_topic(const std::string& name) {
  REQUIRE(Admin::open(config()).value().create_topic({.name = name, .partitions = 1}).has_value());
}

// Copies "in" to "out" in a group of its own.
struct Copier {
  Copier(const Runtime& runtime, const std::string& name)
      : consumer(Consumer::open(config({{"group.id", name}, {"client.id", name}, {"auto.offset.reset", "earliest"}}),
                                runtime)
                     .value()),
        producer(Producer::open(config(), runtime).value()),
        task(runtime.create_task([this] { return step(); })) {
    REQUIRE(consumer.subscribe({"in"}).has_value());
    consumer.on_ready(task.waker());
  }

  Milliseconds step() {
    const Result<Records> records = consumer.poll(Milliseconds(0));
    if (!records) ++failures;
    if (!records || records->empty()) return Task::until_woken;
    for (const Received& record : *records)
      if (!producer.deliver({.topic = "out", .value = record.value})) ++failures;
    if (!consumer.commit()) ++failures;
    for (const Received& record : *records) next = record.offset + 1;
    return Task::at_once;
  }

  std::atomic<std::int64_t> next = 0;
  std::atomic<int> failures = 0;
  Consumer consumer;
  Producer producer;
  Task task;
};

TEST_CASE("hundreds of clients share threads and connections, survive a restart, and close in any order") {
  constexpr int count = 150;
  create_topic("in");
  create_topic("out");
  const std::ptrdiff_t descriptors_before = descriptors();
  std::optional<Runtime> runtime = Runtime::open({.event_loops = 2, .active_threads = 2, .max_threads = 40}).value();
  std::optional<Producer> source = Producer::open(config(), *runtime).value();
  std::vector<std::unique_ptr<Copier>> copiers;
  for (int i = 0; i < count; ++i) copiers.push_back(std::make_unique<Copier>(*runtime, "g" + std::to_string(i)));
  const auto copy_one = [&] {
    const std::int64_t offset = source->deliver({.topic = "in", .value = "x"}).value().offset;
    for (const auto& copier : copiers) {
      wait_until([&] { return copier->next > offset || copier->failures > 0; });
      REQUIRE(copier->failures == 0);
    }
  };
  copy_one();
  CHECK(runtime->counters().clients == 2 * count + 1);
  CHECK(threads() <= 45);
  {
    Admin admin = Admin::open(config(), *runtime).value();
    for (const char* group : {"g0", "g1", "g77"})
      CHECK(admin.describe_group(group).value().members.at(0).client_id == group);
  }

  std::cout << "restart the node" << std::endl;
  REQUIRE(std::cin.get() == '\n');
  copy_one();
  // Each consumer has a connection for its fetches. Without sharing, a copier has four.
  wait_until([&] { return descriptors() - descriptors_before < count + count / 2; });

  runtime.reset();
  std::ranges::shuffle(copiers, std::mt19937(1));
  copiers.resize(count / 2);
  copy_one();
  source.reset();
  copiers.clear();
  CHECK(descriptors() == descriptors_before);
  wait_until([] { return threads() == 1; });
  Consumer reader = Consumer::open(config()).value();
  CHECK(reader.offsets_for({{"out", 0}}, latest).value().begin()->second == 2 * count + count / 2);
}

TEST_CASE("idle producers open no connection, and busy ones keep the order of their records") {
  create_topic("ordered");
  const Runtime runtime = Runtime::open({.event_loops = 1}).value();
  const std::ptrdiff_t before = descriptors();
  std::vector<Producer> producers;
  for (int i = 0; i < 20; ++i) {
    const Config settings = {{"enable.idempotence", "false"}, {"acks", i % 4 == 0 ? "0" : "1"}, {"batch.size", "100"}};
    producers.push_back(Producer::open(config(settings), runtime).value());
  }
  CHECK(descriptors() == before);
  for (int value = 0; value < 100; ++value) {
    for (std::size_t i = 0; i < producers.size(); ++i)
      REQUIRE(producers[i].send({.topic = "ordered", .key = std::to_string(i), .value = std::to_string(value)}));
    if (value % 10 == 0) REQUIRE(producers[1].flush());
  }
  Consumer reader = Consumer::open(config({{"auto.offset.reset", "earliest"}}), runtime).value();
  REQUIRE(reader.assign({{"ordered", 0}}));
  std::map<std::string, int> next;
  for (int read = 0; read < 2000;) {
    const Records records = reader.poll(Milliseconds(100)).value();
    for (const Received& record : records) {
      REQUIRE(record.value == std::to_string(next[std::string(*record.key)]++));
      ++read;
    }
  }
}

TEST_CASE("clients with different credentials never use each other's connections") {
  create_topic("private");
  const Runtime runtime = Runtime::open({.event_loops = 1}).value();
  Producer allowed = Producer::open(config(), runtime).value();
  Producer denied = Producer::open(config({}, "bob"), runtime).value();
  Producer wrong = Producer::open(config({}, "admin", "guess"), runtime).value();
  for (int i = 0; i < 3; ++i) {
    CHECK(allowed.deliver({.topic = "private"}).value().offset == i);
    CHECK(denied.deliver({.topic = "private"}).error().code == 29);  // TOPIC_AUTHORIZATION_FAILED
    CHECK(wrong.deliver({.topic = "private"}).error().text.contains("Authentication failed"));
  }
}

TEST_CASE("a callback cannot wait for another producer of the runtime, but may destroy it") {
  create_topic("callbacks");
  const Runtime runtime = Runtime::open({.event_loops = 1}).value();
  Producer producer = Producer::open(config(), runtime).value();
  std::optional<Producer> other = Producer::open(config(), runtime).value();
  REQUIRE(other->deliver({.topic = "callbacks"}));
  Result<void> flushed;
  REQUIRE(producer.send({.topic = "callbacks"}, [&](const Result<Delivered>&) {
    flushed = other->flush();
    other.reset();
  }));
  REQUIRE(producer.flush());
  CHECK(flushed.error().kind == Error::Kind::config);
  CHECK(runtime.counters().clients == 1);
}

struct Worker {
  explicit Worker(const Runtime& runtime)
      : member(GroupMember::open(config({{"group.id", "workers"}, {"heartbeat.interval.ms", "100"}}),
                                 {.type = "test", .names = {"v1"}, .assign = count_members}, runtime)
                   .value()),
        task(runtime.create_task([this] { return step(); })) {
    member.on_ready(task.waker());
  }

  static Result<GroupProtocol::Assignments> count_members(const std::string&,
                                                          const std::vector<GroupProtocol::Member>& members) {
    GroupProtocol::Assignments assignments;
    for (const auto& each : members) assignments[each.id] = std::to_string(members.size());
    return assignments;
  }
  Milliseconds step() {
    ++steps;
    const GroupEvent event = member.poll(Milliseconds(0)).value();
    if (event.kind == GroupEvent::Kind::assigned) group_size = std::stoi(event.assignment);
    return event.kind == GroupEvent::Kind::none ? Task::until_woken : Task::at_once;
  }

  std::atomic<int> steps = 0;
  std::atomic<int> group_size = 0;
  GroupMember member;
  Task task;
};

TEST_CASE("group members rebalance through on_ready alone") {
  const Runtime runtime = Runtime::open({.event_loops = 1}).value();
  const Worker first(runtime);
  wait_until([&] { return first.group_size == 1; });
  {
    const Worker second(runtime);
    wait_until([&] { return first.group_size == 2 && second.group_size == 2; });
  }
  wait_until([&] { return first.group_size == 1; });
  CHECK(first.steps < 30);
}

TEST_CASE("a share consumer and a transaction run on a runtime") {
  create_topic("jobs");
  const Runtime runtime = Runtime::open({.event_loops = 1}).value();
  Admin admin = Admin::open(config(), runtime).value();
  REQUIRE(admin.change_settings(Owner::group, "queue", {{"share.auto.offset.reset", "earliest"}}));
  Producer producer = Producer::open(config({{"transactional.id", "t"}}), runtime).value();
  REQUIRE(producer.init_transactions());
  REQUIRE(producer.begin_transaction());
  REQUIRE(producer.send({.topic = "jobs", .value = "job"}));
  REQUIRE(producer.commit_transaction());
  ShareConsumer consumer = ShareConsumer::open(config({{"group.id", "queue"}}), runtime).value();
  REQUIRE(consumer.subscribe({"jobs"}));
  AcquiredRecords records;
  while (records.empty()) records = consumer.poll(Milliseconds(100)).value();
  CHECK(records.begin()->value == "job");
}

}  // namespace
}  // namespace highwater::kafka
