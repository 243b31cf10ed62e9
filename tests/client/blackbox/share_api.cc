// The public share consumer against the node in $SERVERS, where the groups below start at the earliest offset.
// share_clients_test.py runs it, with a time limit.
#include <doctest/doctest.h>
#include <highwater/share_consumer.h>

#include <cstdlib>
#include <string>
#include <thread>
#include <vector>

namespace highwater::kafka {
namespace {

constexpr Milliseconds moment(20);

Config config(Config settings = {}) {
  settings.insert({"bootstrap.servers", std::getenv("SERVERS")});
  return settings;
}

void fill(const std::string& topic, int records) {
  REQUIRE(Admin::open(config()).value().create_topic({.name = topic, .partitions = 1}).has_value());
  Producer producer = Producer::open(config({{"compression.type", "zstd"}, {"batch.size", "200"}})).value();
  for (int i = 0; i < records; ++i) REQUIRE(producer.send({.topic = topic, .value = std::to_string(i)}).has_value());
  REQUIRE(producer.flush().has_value());
}

ShareConsumer join(const std::string& name, Config settings, OnAcknowledged listener = {}) {
  settings["group.id"] = name;
  ShareConsumer consumer = ShareConsumer::open(config(settings), std::move(listener)).value();
  REQUIRE(consumer.subscribe({name}).has_value());
  return consumer;
}

AcquiredRecords next_records(ShareConsumer& consumer) {
  for (;;)
    if (AcquiredRecords records = consumer.poll(moment).value(); !records.empty()) return records;
}

TEST_CASE("two members share one partition, and each record is accepted once") {
  fill("implicit", 300);
  std::multiset<std::int64_t> confirmed;
  const auto listener = [&](const Partition&, const std::vector<std::int64_t>& offsets, const Result<void>& result) {
    CHECK(result.has_value());
    confirmed.insert(offsets.begin(), offsets.end());
  };
  const Config few = {{"max.poll.records", "10"}, {"share.acquire.mode", "record_limit"}};
  ShareConsumer first = join("implicit", few, listener), second = join("implicit", few, listener);
  CHECK(next_records(first).size() <= 10);
  CHECK(next_records(second).size() <= 10);
  while (confirmed.size() < 300) {
    CHECK(first.poll(moment).has_value());
    const AcquiredRecords records = second.poll(moment).value();
    for (const Acquired& record : records) CHECK(record.value == std::to_string(record.offset));
    CHECK(second.commit_async().has_value());
  }
  CHECK(std::set(confirmed.begin(), confirmed.end()).size() == 300);
}

TEST_CASE("released and renewed records return, accepted and rejected ones do not, and close releases the rest") {
  fill("explicit", 4);
  const Config settings = {{"share.acknowledgement.mode", "explicit"}};
  ShareConsumer consumer = join("explicit", settings);
  std::map<std::int64_t, std::vector<int>> counts;
  while (counts[1].size() < 2 || counts[3].size() < 2) {
    const AcquiredRecords records = next_records(consumer);
    CHECK(consumer.poll(moment).error().kind == Error::Kind::config);
    for (const Acquired& record : records) {
      counts[record.offset].push_back(record.delivery_count);
      const bool is_first = counts[record.offset].size() == 1;
      const auto type = is_first ? static_cast<Acknowledgement>(record.offset + 1) : Acknowledgement::accept;
      CHECK(consumer.acknowledge(record, type).has_value());
    }
    CHECK(consumer.commit().value().at({"explicit", 0}).has_value());
  }
  CHECK(counts == std::map<std::int64_t, std::vector<int>>{{0, {1}}, {1, {1, 2}}, {2, {1}}, {3, {1, 1}}});
  CHECK(consumer.lock_timeout().has_value());

  REQUIRE(Producer::open(config()).value().deliver({.topic = "explicit", .value = "last"}).has_value());
  CHECK(next_records(consumer).begin()->offset == 4);
  CHECK(consumer.close().has_value());
  CHECK(consumer.poll(moment).error().kind == Error::Kind::closed);
  ShareConsumer successor = join("explicit", settings);
  CHECK(next_records(successor).begin()->value == "last");
}

TEST_CASE("wakeup ends a poll in another thread") {
  fill("idle", 0);
  ShareConsumer consumer = join("idle", {});
  std::thread waker([&consumer] { consumer.wakeup(); });
  CHECK(consumer.poll(Milliseconds::max()).value().empty());
  waker.join();
}

TEST_CASE("a setting of consumer groups is refused with its replacement") {
  const auto consumer = ShareConsumer::open(config({{"group.id", "g"}, {"auto.offset.reset", "earliest"}}));
  CHECK(consumer.error().text.contains("share.auto.offset.reset"));
}

}  // namespace
}  // namespace highwater::kafka
