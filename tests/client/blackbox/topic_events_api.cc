// Consumers on a runtime, driven by on_ready() alone, against the node that topic_events_test.py starts.
#include <doctest/doctest.h>
#include <highwater/client.h>
#include <highwater/runtime.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <semaphore>
#include <string>
#include <utility>
#include <vector>

namespace highwater::kafka {
namespace {

using Change = TopicEvent::Kind;
constexpr int unknown_topic = 3, topic_denied = 29, group_denied = 30, login_failed = 58, unknown_topic_id = 100;

Config config(Config settings = {}, const std::string& user = "node", const std::string& suffix = "-secret") {
  settings.insert({{"bootstrap.servers", std::getenv("SERVERS")},
                   {"security.protocol", "SASL_PLAINTEXT"},
                   {"sasl.mechanism", "PLAIN"},
                   {"sasl.jaas.config", "org.apache.kafka.common.security.plain.PlainLoginModule required username=" +
                                            user + " password=" + user + suffix + ';'},
                   {"auto.offset.reset", "earliest"}});
  if (!settings.contains("group.protocol")) settings["heartbeat.interval.ms"] = "100";
  return settings;
}

Admin admin() { return Admin::open(config()).value(); }

void write(const std::string& topic, const std::string& letters) {
  Producer producer = Producer::open(config()).value();
  for (const char letter : letters)
    REQUIRE(producer.deliver({.topic = topic, .value = std::string(1, letter), .partition = 0}).has_value());
}

// Returns the topic's id.
std::string create(const std::string& topic, const std::string& letters) {
  REQUIRE(admin().create_topic({.name = topic, .partitions = 1}).has_value());
  write(topic, letters);
  return admin().describe_topic(topic).value().id;
}

struct Reader {
  explicit Reader(const Config& settings) : consumer(Consumer::open(settings, runtime).value()) {
    consumer.on_topic_event([this](const TopicEvent& event) {
      events.push_back(event);
      return verdict;
    });
    consumer.on_ready([this] { calls.release(); });
  }

  // Polls only when it is asked to, so a missing call makes the test hang.
  template <class Condition>
  void until(Condition condition) {
    while (!condition()) {
      if (is_idle) calls.acquire();
      const Result<Records> records = consumer.poll(Milliseconds(0));
      is_idle = !records || records->empty();
      if (!records) {
        error = records.error();
        continue;
      }
      for (const Received& record : *records) letters += record.value.value();
    }
  }
  std::string read(std::size_t count) {
    until([&] { return letters.size() >= count; });
    return std::exchange(letters, {});
  }
  TopicEvent next(Change kind) {
    const auto find = [&] { return std::ranges::find(events, kind, &TopicEvent::kind); };
    until([&] { return find() != events.end(); });
    return *find();
  }
  int next_error() {
    error.reset();
    until([&] { return error.has_value(); });
    return error.value().code;
  }

  std::counting_semaphore<> calls{0};
  bool is_idle = true;
  Result<void> verdict;
  std::vector<TopicEvent> events;
  std::string letters;
  std::optional<Error> error;
  Runtime runtime = Runtime::open({.event_loops = 1}).value();
  Consumer consumer;
};

TEST_CASE("a recreated topic is read from its start, and added partitions are reported") {
  for (const std::string mode : {"assigned", "classic", "consumer"}) {
    CAPTURE(mode);
    const Partition partition{mode, 0};
    const std::string old_id = create(mode, "abc");
    Config settings{{"group.id", mode}, {"metadata.max.age.ms", "200"}, {"auto.offset.reset", "latest"}};
    if (mode == "consumer") settings["group.protocol"] = mode;
    Reader reader(config(settings));
    REQUIRE((mode == "assigned" ? reader.consumer.assign({partition}) : reader.consumer.subscribe({mode})).has_value());
    CHECK(reader.next(Change::offset_missing).next == Position{old_id, 3});
    reader.until([&] { return reader.consumer.lag(partition) == 0; });
    REQUIRE(admin().delete_topic(mode).has_value());
    CHECK(reader.next(Change::deleted).position == Position{old_id, 3});
    reader.until([&] { return reader.consumer.trouble().value_or(Error{}).code == unknown_topic; });
    CHECK(reader.consumer.commit({{partition, 3}}).has_value());
    const std::string new_id = create(mode, "vwxyz");
    CHECK(reader.read(5) == "vwxyz");
    CHECK(reader.next(Change::recreated).next == Position{new_id, 0});
    CHECK(reader.consumer.topic_id(partition) == new_id);
    reader.until([&] { return !reader.consumer.trouble(); });
    REQUIRE(admin().add_partitions(mode, 3).has_value());
    CHECK(reader.next(Change::partitions_added).partition.index == 1);
    CHECK(reader.consumer.close().has_value());
    CHECK(admin().group_offsets(mode).value().at(partition) == 5);
    CHECK_FALSE(reader.error.has_value());
  }
}

TEST_CASE("a stored position is checked, and a listener can halt the partition") {
  const Partition partition{"stored", 0};
  const std::string old_id = create("stored", "abc");
  REQUIRE(admin().delete_topic("stored").has_value());
  const std::string new_id = create("stored", "uvwxyz");
  Reader reader(config());
  reader.verdict = std::unexpected(Error{.code = 7});
  REQUIRE(reader.consumer.assign({partition}).has_value());
  CHECK(reader.consumer.seek_to(partition, {"no id", 2}).error().kind == Error::Kind::config);
  REQUIRE(reader.consumer.seek_to(partition, {old_id, 2}).has_value());
  CHECK(reader.next_error() == 7);
  CHECK(reader.next(Change::recreated).position == Position{old_id, 2});
  REQUIRE(admin().delete_records({{partition, 4}}).has_value());
  reader.verdict = {};
  REQUIRE(reader.consumer.seek(partition, 1).has_value());
  CHECK(reader.read(2) == "yz");
  CHECK(reader.next(Change::records_removed).position == Position{new_id, 1});
  REQUIRE(reader.consumer.seek(partition, 50).has_value());
  CHECK(reader.next(Change::log_truncated).next == Position{new_id, 4});
}

TEST_CASE("the lag of an idle partition becomes known after each new assignment") {
  const Partition partition{"idle", 0};
  create("idle", "");
  Reader reader(config());
  for (int round = 0; round < 3; ++round) {
    REQUIRE(reader.consumer.assign({partition}).has_value());
    reader.until([&] { return reader.consumer.lag(partition) == 0; });
  }
  write("idle", "a");
  CHECK(reader.read(1) == "a");
}

TEST_CASE("neither a commit nor a transaction carries an offset over to a recreated topic") {
  const Partition partition{"source", 0};
  create("source", "abc");
  Reader reader(config({{"group.id", "source"}, {"enable.auto.commit", "false"}}));
  REQUIRE(reader.consumer.assign({partition}).has_value());
  CHECK(reader.read(3) == "abc");
  REQUIRE(admin().delete_topic("source").has_value());
  create("source", "vwxyz");
  CHECK(reader.consumer.commit().has_value());
  Producer producer = Producer::open(config({{"transactional.id", "source"}})).value();
  REQUIRE(producer.init_transactions().has_value());
  REQUIRE(producer.begin_transaction().has_value());
  CHECK(producer.send_offsets({{partition, 3}}, reader.consumer.membership()).error().code == unknown_topic_id);
  CHECK_FALSE(producer.commit_transaction().has_value());
  REQUIRE(producer.abort_transaction().has_value());
  CHECK(reader.consumer.committed({partition}).value().empty());
  CHECK(reader.read(5) == "vwxyz");
  REQUIRE(producer.begin_transaction().has_value());
  CHECK(producer.send_offsets({{partition, 5}}, reader.consumer.membership()).has_value());
  CHECK(producer.commit_transaction().has_value());
  CHECK(reader.consumer.committed({partition}).value().at(partition) == 5);
}

TEST_CASE("a missing or revoked permission and a wrong password are errors of poll") {
  for (const std::string protocol : {"classic", "consumer"}) {
    CAPTURE(protocol);
    const std::string name = "guarded-" + protocol;
    create(name, "a");
    const auto right = [&](Acl::Resource resource, Acl::Operation operation) {
      return std::vector<Acl>{{.resource = resource, .name = name, .principal = "User:bob", .operation = operation}};
    };
    const auto topic = right(Acl::Resource::topic, Acl::Operation::read);
    const auto group = right(Acl::Resource::group, Acl::Operation::read);
    Config settings{{"group.id", name}};
    if (protocol == "consumer") settings["group.protocol"] = protocol;
    Reader reader(config(settings, "bob"));
    const auto expect = [&](int code) {
      while (reader.next_error() != code) CHECK_FALSE(reader.error.value().is_transient());
    };
    REQUIRE(reader.consumer.subscribe({name}).has_value());
    expect(group_denied);
    REQUIRE(admin().create_acls(group).has_value());
    expect(topic_denied);
    REQUIRE(admin().create_acls(topic).has_value());
    CHECK(reader.read(1) == "a");
    REQUIRE(admin().create_acls(right(Acl::Resource::topic, Acl::Operation::describe)).has_value());
    REQUIRE(admin().delete_acls(topic).has_value());
    write(name, "b");
    expect(topic_denied);
    REQUIRE(admin().delete_acls(group).has_value());
    expect(group_denied);
  }
  Reader stranger(config({{"group.id", "stranger"}}, "bob", "-wrong"));
  REQUIRE(stranger.consumer.subscribe({"any"}).has_value());
  CHECK(stranger.next_error() == login_failed);
}

}  // namespace
}  // namespace highwater::kafka
