// library_round_trip SERVERS: administers, produces, and consumes in a group through the public library. Exits with 1
// and the cause at the first wrong result.
#include <highwater/client.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace kafka = highwater::kafka;

namespace {

using Values = std::vector<std::string>;

void expect(bool holds, const std::string& what) {
  if (holds) return;
  std::cerr << "failed: " << what << "\n";
  std::_Exit(1);
}

template <class T>
T must(kafka::Result<T> result) {
  if (!result) expect(false, result.error().text);
  return *std::move(result);
}

// Brokers apply metadata changes after they have responded.
template <class Condition>
void eventually(const std::string& what, Condition holds) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(2);
  while (!holds()) {
    expect(std::chrono::steady_clock::now() < deadline, what);
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

kafka::Config with(kafka::Config base, kafka::Config more) {
  more.merge(base);
  return more;
}

// From two threads, with too little memory for all records, in batches that the topic rejects as too large.
void produce(const kafka::Config& config, const Values& values) {
  std::atomic<std::size_t> delivered = 0;
  auto producer = must(kafka::Producer::open(
      with(config, {{"batch.size", "100000"}, {"buffer.memory", "400000"}, {"linger.ms", "1000"}})));
  const auto send_half = [&](std::size_t first) {
    for (std::size_t i = first; i < values.size(); i += 2)
      must(producer.send({.topic = "input", .key = std::to_string(i), .value = values[i]},
                         [&](const kafka::Result<kafka::Delivered>& result) {
                           must(result);
                           ++delivered;
                         }));
  };
  std::thread other(send_half, 1);
  send_half(0);
  other.join();
  must(producer.flush());
  expect(delivered == values.size(), "every record is reported once");
}

// Returns the next offsets.
kafka::Offsets consume(kafka::Consumer& consumer, const std::string& topic, const Values& expected) {
  must(consumer.subscribe({topic}));
  Values values;
  kafka::Offsets next;
  eventually("all records of " + topic + " arrive", [&] {
    const auto records = must(consumer.poll(std::chrono::seconds(1)));
    for (const kafka::Received& record : records) {
      values.emplace_back(record.value.value_or(""));
      next[{topic, record.partition}] = record.offset + 1;
    }
    return values.size() >= expected.size();
  });
  std::ranges::sort(values);
  expect(values == expected, topic + " holds each record once");
  return next;
}

void copy_in_transaction(const kafka::Config& config, kafka::Admin& admin, const Values& values) {
  auto consumer = must(kafka::Consumer::open(with(config, {{"group.id", "copier"}})));
  const kafka::Offsets next = consume(consumer, "input", values);
  expect(must(admin.describe_group("copier")).members.at(0).partitions.size() == 3, "the member has all partitions");
  auto producer =
      must(kafka::Producer::open(with(config, {{"transactional.id", "copier"}, {"compression.type", "zstd"}})));
  must(producer.init_transactions());
  must(producer.begin_transaction());
  must(producer.deliver({.topic = "output", .value = "aborted"}));
  must(producer.abort_transaction());
  must(producer.begin_transaction());
  for (const std::string& value : values) must(producer.send({.topic = "output", .value = value}));
  must(producer.send_offsets(next, consumer.membership()));
  must(producer.commit_transaction());
  expect(must(consumer.committed(consumer.assignment())) == next, "the transaction committed the offsets");
}

void administer(kafka::Admin& admin) {
  expect(must(admin.describe_cluster()).brokers.size() == 1, "one broker is listed");
  must(admin.change_settings(kafka::Owner::topic, "input", {{"retention.ms", "7200000"}}));
  eventually("the setting changes", [&] {
    return must(admin.describe_settings(kafka::Owner::topic, "input")).at("retention.ms").value == "7200000";
  });
  must(admin.add_partitions("input", 4));
  eventually("the topic grows", [&] { return must(admin.describe_topic("input")).partitions.size() == 4; });
  const kafka::Offsets five = {{{"input", 0}, 5}};
  expect(must(admin.delete_records(five)) == five, "records are deleted");
  must(admin.set_group_offsets("copier", five));
  expect(must(admin.group_offsets("copier")).at({"input", 0}) == 5, "the offset is reset");
  must(admin.delete_group("copier"));
  expect(must(admin.list_groups()).size() == 1, "one group is left");
  must(admin.delete_topic("input"));
  eventually("the topic is deleted", [&] { return must(admin.list_topics()) == Values{"output"}; });
}

}  // namespace

int main(int count, char** arguments) {
  expect(count == 2, "usage: library_round_trip SERVERS");
  const kafka::Config config = {{"bootstrap.servers", arguments[1]},
                                {"auto.offset.reset", "earliest"},
                                {"enable.auto.commit", "false"},
                                {"isolation.level", "read_committed"}};
  Values values;
  for (int i = 10'000; i < 15'000; ++i) values.push_back(std::to_string(i) + std::string(200, 'x'));
  auto admin = must(kafka::Admin::open(config));
  for (const char* topic : {"input", "output"})
    must(admin.create_topic({.name = topic, .partitions = 3, .settings = {{"max.message.bytes", "65536"}}}));
  produce(config, values);
  copy_in_transaction(config, admin, values);
  auto reader = must(kafka::Consumer::open(with(config, {{"group.id", "reader"}})));
  const kafka::Offsets next = consume(reader, "output", values);
  must(reader.commit(next));
  expect(must(admin.group_offsets("reader")) == next, "the offsets are committed");
  administer(admin);
}
