// Transactions at a steady rate through our public client, for bench/broker/transactions.py:
// `txn_load SERVERS TOPIC PARTITIONS RATE SECONDS`. Each transaction writes one record to every partition. Prints how
// many were committed, and how long it took from the begin of a transaction until a committed reader had a record of
// it.
#include <highwater/client.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <string>
#include <thread>
#include <vector>

namespace kafka = highwater::kafka;
using Clock = std::chrono::steady_clock;

namespace {

constexpr int producers = 10;  // whoever commits waits: several keep the rate

std::atomic<bool> failed = false;

int complain(const kafka::Error& error) {
  failed = true;
  std::fprintf(stderr, "%s\n", error.text.c_str());
  return 1;
}

struct Load {
  std::string servers;
  std::string topic;
  std::int32_t partitions;
  int rate;
  int seconds;
};

kafka::Result<void> transact(kafka::Producer& producer, const Load& load) {
  const std::string begun = std::to_string(Clock::now().time_since_epoch().count());
  if (const auto open = producer.begin_transaction(); !open) return open;
  for (std::int32_t i = 0; i < load.partitions; ++i)
    if (const auto taken = producer.send({.topic = load.topic, .value = begun, .partition = i}); !taken) return taken;
  return producer.commit_transaction();
}

void produce(const Load& load, int number, std::atomic<long>& committed) {
  auto producer = kafka::Producer::open({{"bootstrap.servers", load.servers},
                                         {"transactional.id", "load-" + std::to_string(number)},
                                         {"linger.ms", "0"}});
  if (!producer) return void(complain(producer.error()));
  if (const auto ready = producer->init_transactions(); !ready) return void(complain(ready.error()));
  const auto interval = std::chrono::duration<double>(static_cast<double>(producers) / load.rate);
  const Clock::time_point begin = Clock::now();
  for (int i = 0; !failed; ++i) {
    // Spread evenly over all producers.
    const auto due =
        begin + std::chrono::duration_cast<Clock::duration>(interval * (i + static_cast<double>(number) / producers));
    if (due > begin + std::chrono::seconds(load.seconds)) return;
    std::this_thread::sleep_until(due);
    if (const auto done = transact(*producer, load); !done) return void(complain(done.error()));
    ++committed;
  }
}

void consume(kafka::Consumer& consumer, const std::atomic<bool>& ended, std::vector<double>& latencies) {
  for (;;) {
    const bool was_last = ended;
    const auto records = consumer.poll(std::chrono::milliseconds(500));
    if (!records) return void(complain(records.error()));
    const double now = static_cast<double>(Clock::now().time_since_epoch().count());
    for (const kafka::Received& record : *records)
      latencies.push_back((now - std::stod(std::string(record.value.value_or("0")))) / 1e6);
    if (was_last && records->empty()) return;
  }
}

}  // namespace

int main(int count, char** words) {
  if (count != 6) return 2;
  const Load load{words[1], words[2], std::stoi(words[3]), std::stoi(words[4]), std::stoi(words[5])};
  auto consumer = kafka::Consumer::open({{"bootstrap.servers", load.servers}, {"isolation.level", "read_committed"}});
  if (!consumer) return complain(consumer.error());
  kafka::Partitions all;
  for (std::int32_t i = 0; i < load.partitions; ++i) all.insert({load.topic, i});
  if (const auto assigned = consumer->assign(all); !assigned) return complain(assigned.error());
  for (const kafka::Partition& one : all)
    if (const auto position = consumer->position(one); !position) return complain(position.error());

  std::vector<double> latencies;
  std::atomic<bool> ended = false;
  std::atomic<long> committed = 0;
  std::thread reader([&] { consume(*consumer, ended, latencies); });
  std::vector<std::thread> writers;
  for (int i = 0; i < producers; ++i) writers.emplace_back([&, i] { produce(load, i, committed); });
  for (std::thread& writer : writers) writer.join();
  ended = true;
  reader.join();
  std::ranges::sort(latencies);
  if (failed || latencies.size() != static_cast<std::size_t>(committed * load.partitions)) {
    std::fprintf(stderr, "%zu records came of %ld transactions\n", latencies.size(), committed.load());
    return 1;
  }
  std::printf("{\"transactions\": %ld, \"p50_ms\": %.3f, \"p99_ms\": %.3f}\n", committed.load(),
              latencies[latencies.size() / 2], latencies[latencies.size() * 99 / 100]);
  return 0;
}
