// The applications of applications.py with our own client. It also writes the feed. Any other name is that of an
// application whose committed output it reports.
#include <highwater/client.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace {

namespace kafka = highwater::kafka;
using namespace std::chrono_literals;

constexpr const char* feed = "feed";
constexpr int feed_partitions = 3;

class Application {
 public:
  Application(std::string name, kafka::Config connection, std::chrono::milliseconds open_time)
      : name_(std::move(name)), connection_(std::move(connection)), open_time_(open_time) {}

  [[noreturn]] void supervise() const {
    while (true) {
      report("error", run().text);
      std::this_thread::sleep_for(1s);
    }
  }

 private:
  kafka::Error run() const {
    if (name_ == feed || name_.ends_with("-producer")) return produce();
    return name_.ends_with("-copier") ? copy() : consume();
  }

  void report(const char* event, std::string_view detail) const {
    std::printf("%s %s %s\n", name_.c_str(), event, std::string(detail).c_str());
    std::fflush(stdout);
  }

  kafka::Config settings(kafka::Config own) const {
    own.insert(connection_.begin(), connection_.end());
    return own;
  }

  kafka::Error produce() const {
    auto producer = kafka::Producer::open(connection_);
    if (!producer) return producer.error();
    for (std::string line; std::getline(std::cin, line);) {
      const std::string key = line.substr(0, line.find(' '));
      kafka::Record record{.topic = name_, .key = key, .value = line};
      if (name_ == feed) record.partition = std::stoi(key) % feed_partitions;
      const auto taken = producer->send(record, [this, key](const kafka::Result<kafka::Delivered>& result) {
        report(result ? "done" : "error", result ? key : result.error().text);
      });
      if (!taken) return taken.error();
    }
    std::_Exit(0);
  }

  kafka::Result<kafka::Consumer> subscribe(kafka::Config own) const {
    own.insert({{"group.id", name_}, {"auto.offset.reset", "earliest"}});
    auto consumer = kafka::Consumer::open(settings(std::move(own)));
    if (!consumer) return consumer;
    const auto assigned = [this](const kafka::Partitions&) { report("assigned", ""); };
    if (const auto joined = consumer->subscribe({feed}, {.assigned = assigned}); !joined)
      return std::unexpected(joined.error());
    return consumer;
  }

  kafka::Result<kafka::Consumer> observe() const {
    auto consumer = kafka::Consumer::open(settings({{"group.id", "observer-of-" + name_},
                                                    {"auto.offset.reset", "earliest"},
                                                    {"isolation.level", "read_committed"},
                                                    {"metadata.max.age.ms", "1000"}}));
    if (!consumer) return consumer;
    if (const auto joined = consumer->subscribe({name_}); !joined) return std::unexpected(joined.error());
    return consumer;
  }

  kafka::Error consume() const {
    auto consumer = name_.ends_with("-group") ? subscribe({}) : observe();
    if (!consumer) return consumer.error();
    while (true) {
      const auto records = consumer->poll(1s);
      if (!records) return records.error();
      for (const kafka::Received& record : *records) report("done", record.key.value_or(""));
    }
  }

  kafka::Result<void> transact(kafka::Producer& producer, const kafka::Records& records,
                               const kafka::Membership& reader) const {
    if (auto begun = producer.begin_transaction(); !begun) return begun;
    kafka::Offsets offsets;
    for (const kafka::Received& record : records) {
      if (auto taken = producer.send({.topic = name_, .key = record.key, .value = record.value}); !taken) return taken;
      offsets[{feed, record.partition}] = record.offset + 1;
    }
    if (auto sent = producer.send_offsets(offsets, reader); !sent) return sent;
    std::this_thread::sleep_for(open_time_);
    return producer.commit_transaction();
  }

  kafka::Error copy() const {
    auto producer = kafka::Producer::open(settings({{"transactional.id", name_}}));
    if (!producer) return producer.error();
    if (const auto ready = producer->init_transactions(); !ready) return ready.error();
    auto consumer = subscribe({{"enable.auto.commit", "false"}, {"isolation.level", "read_committed"}});
    if (!consumer) return consumer.error();
    while (true) {
      const auto records = consumer->poll(1s);
      if (!records) return records.error();
      if (records->empty()) continue;
      if (const auto done = transact(*producer, *records, consumer->membership()); !done) return done.error();
      for (const kafka::Received& record : *records) report("done", record.key.value_or(""));
    }
  }

  std::string name_;
  kafka::Config connection_;
  std::chrono::milliseconds open_time_;
};

}  // namespace

int main(int count, char** arguments) {
  if (count < 5) {
    std::cerr << "usage: maintenance_applications SERVERS CA_FILE OPEN_MS APPLICATION...\n";
    return 2;
  }
  const kafka::Config connection{{"bootstrap.servers", arguments[1]},
                                 {"security.protocol", "SSL"},
                                 {"ssl.truststore.type", "PEM"},
                                 {"ssl.truststore.location", arguments[2]}};
  const std::chrono::milliseconds open_time(std::stoi(arguments[3]));
  std::vector<std::jthread> threads;
  for (int at = 4; at < count; ++at)
    threads.emplace_back(&Application::supervise, Application(arguments[at], connection, open_time));
}
