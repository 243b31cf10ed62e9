// The public consumer and group member against the node in $SERVERS. consuming_test.py runs it, with a time limit.
#include <doctest/doctest.h>
#include <highwater/client.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <thread>
#include <vector>

namespace highwater::kafka {
namespace {

constexpr Milliseconds moment(20);

Config config(Config settings = {}) {
  settings.insert({{"bootstrap.servers", std::getenv("SERVERS")},
                   {"auto.offset.reset", "earliest"},
                   {"heartbeat.interval.ms", "100"}});
  return settings;
}

void create(const std::string& topic, std::int32_t partitions, int records, std::size_t bytes = 1) {
  REQUIRE(Admin::open(config()).value().create_topic({.name = topic, .partitions = partitions}).has_value());
  Producer producer = Producer::open(config()).value();
  const std::string value(bytes, 'x');
  for (int i = 0; i < records; ++i)
    REQUIRE(producer.send({.topic = topic, .value = value, .partition = i % partitions}).has_value());
}

Records next_records(Consumer& consumer) {
  for (;;)
    if (Records records = consumer.poll(moment).value(); !records.empty()) return records;
}

TEST_CASE("asynchronous commits complete in order on the caller's thread, at the latest in close") {
  create("async", 1, 50);
  Consumer consumer =
      Consumer::open(config({{"group.id", "async"}, {"enable.auto.commit", "false"}, {"max.poll.records", "1"}}))
          .value();
  REQUIRE(consumer.subscribe({"async"}).has_value());
  std::int64_t completed = 0;
  const OnCommit done = [&completed, caller = std::this_thread::get_id()](const Offsets& offsets,
                                                                          const Result<void>& result) {
    CHECK(result.has_value());
    CHECK((std::this_thread::get_id() == caller));
    CHECK(offsets.at({"async", 0}) == ++completed);
  };
  for (int i = 0; i < 40; ++i) {
    next_records(consumer);
    CHECK(consumer.commit_async(done).has_value());
  }
  CHECK(consumer.close().has_value());
  CHECK(completed == 40);
  CHECK(Admin::open(config()).value().group_offsets("async").value() == Offsets{{{"async", 0}, 40}});
  CHECK(consumer.commit_async().error().kind == Error::Kind::closed);
}

TEST_CASE("by default, a consumer reads no aborted record and creates no topic") {
  create("aborted", 1, 0);
  Producer producer = Producer::open(config({{"transactional.id", "aborted"}})).value();
  REQUIRE(producer.init_transactions().has_value());
  for (const std::string value : {"aborted", "committed"}) {
    REQUIRE(producer.begin_transaction().has_value());
    REQUIRE(producer.deliver({.topic = "aborted", .value = value}).has_value());
    REQUIRE((value == "aborted" ? producer.abort_transaction() : producer.commit_transaction()).has_value());
  }
  Consumer consumer = Consumer::open(config({{"group.id", "aborted"}})).value();
  REQUIRE(consumer.subscribe({"aborted", "misspelled"}).has_value());
  CHECK(std::string(next_records(consumer).begin()->value.value_or("")) == "committed");
  CHECK(std::ranges::count(Admin::open(config()).value().list_topics().value(), "misspelled") == 0);
}

TEST_CASE("a pattern follows topics as they are created and deleted") {
  Consumer consumer = Consumer::open(config({{"group.id", "pattern"}, {"metadata.max.age.ms", "100"}})).value();
  CHECK(consumer.subscribe_pattern("(").error().kind == Error::Kind::config);
  REQUIRE(consumer.subscribe_pattern("log-(?!skip).*").has_value());
  create("log-skip", 1, 1);
  for (const std::string topic : {"log-a", "log-b"}) {
    create(topic, 1, 1);
    CHECK(std::string(next_records(consumer).begin()->topic) == topic);
  }
  Admin admin = Admin::open(config()).value();
  REQUIRE(admin.delete_topic("log-b").has_value());
  while (consumer.assignment() != Partitions{{"log-a", 0}}) CHECK(consumer.poll(moment).value().empty());
  CHECK(std::ranges::count(admin.list_topics().value(), "log-b") == 0);
}

TEST_CASE("seek, pause and position work in callbacks and with more records than the buffer holds") {
  create("large", 2, 120, 100'000);
  const Partition first{"large", 0}, second{"large", 1};
  Consumer consumer = Consumer::open(config({{"group.id", "large"}, {"max.poll.records", "2"}})).value();
  const auto assigned = [&](const Partitions&) {
    CHECK(consumer.position(first).value() == 0);
    CHECK(consumer.seek(first, 3).has_value());
    CHECK(consumer.pause({second}).has_value());
  };
  REQUIRE(consumer.subscribe({"large"}, {.assigned = assigned}).has_value());
  for (auto [index, next] : {std::pair(0, 3), std::pair(1, 0)}) {
    while (next < 60)
      for (const Received& record : next_records(consumer))
        CHECK((record.partition == index && record.offset == next++));
    CHECK(consumer.resume({second}).has_value());
  }
  const std::jthread waker([&consumer] { consumer.wakeup(); });
  CHECK(consumer.poll(Milliseconds::max()).value().empty());
  CHECK(consumer.seek(first, earliest).has_value());
  CHECK(next_records(consumer).begin()->offset == 0);
}

TEST_CASE("a custom assignor exchanges user data, and moves partitions cooperatively") {
  create("custom", 2, 0);
  std::atomic<int> shift = 0, greeted = 0;
  std::vector<Consumer> consumers;
  for (int index = 0; index < 2; ++index) {
    Assignor assignor{.name = "as-requested", .is_cooperative = true};
    assignor.user_data = [&shift, index](const auto&) { return std::to_string(index + shift); };
    assignor.assign = [](const std::vector<Assignor::Member>& members, const Assignor::PartitionCounts& counts) {
      Assignor::Assignments assignments;
      for (const Assignor::Member& member : members)
        assignments[member.id] = {{{"custom", std::stoi(member.user_data) % counts.at("custom")}}, "hello"};
      return assignments;
    };
    assignor.on_assignment = [&greeted](const Assignor::Assignment& own, std::int32_t) {
      greeted += own.user_data == "hello";
    };
    consumers.push_back(Consumer::open_with_assignors(config({{"group.id", "custom"}}), {assignor}).value());
    REQUIRE(consumers.back().subscribe({"custom"}).has_value());
  }
  for (const int first : {0, 1}) {
    shift = first;
    consumers[0].request_rebalance();
    while (consumers[0].assignment() != Partitions{{"custom", first}} ||
           consumers[1].assignment() != Partitions{{"custom", 1 - first}}) {
      for (Consumer& consumer : consumers) REQUIRE(consumer.poll(moment).has_value());
      for (const Partition& partition : consumers[0].assignment())
        CHECK_FALSE(consumers[1].assignment().contains(partition));
    }
  }
  CHECK(greeted.load() >= 4);
}

TEST_CASE("members of a custom protocol type share work, rebalance, and are fenced") {
  const auto open = [](const std::string& name, const std::string& instance) {
    GroupProtocol protocol{.type = "workers", .names = {name, "v1"}, .metadata = [name](const auto&) { return name; }};
    protocol.assign = [](const std::string&, const std::vector<GroupProtocol::Member>& members) {
      GroupProtocol::Assignments assignments;
      for (const auto& member : members)
        assignments[member.id] = member.metadata + " of " + std::to_string(members.size());
      return assignments;
    };
    return GroupMember::open(config({{"group.id", "workers"}, {"group.instance.id", instance}}), protocol).value();
  };
  const auto next = [](GroupMember& member) { return member.poll(Milliseconds::max()).value(); };
  GroupMember first = open("a", "static"), second = open("b", "");
  CHECK(next(first).assignment == "a of 1");
  CHECK(second.poll(moment).value().kind == GroupEvent::Kind::none);
  CHECK(next(first).kind == GroupEvent::Kind::rebalancing);
  const GroupEvent leader = next(first), follower = next(second);
  CHECK(leader.assignment + ", " + follower.assignment == "a of 2, b of 2");
  CHECK(follower.protocol == "v1");
  CHECK(follower.leader == leader.member);
  CHECK(second.close().has_value());
  for (const bool is_requested : {false, true}) {
    if (is_requested) first.request_rebalance();
    CHECK(next(first).kind == GroupEvent::Kind::rebalancing);
    CHECK(next(first).assignment == "a of 1");
  }
  GroupMember successor = open("a", "static");
  CHECK(next(successor).assignment == "a of 1");
  CHECK(next(first).kind == GroupEvent::Kind::lost);
  CHECK(first.poll(moment).error().kind == Error::Kind::fenced);
}

}  // namespace
}  // namespace highwater::kafka
