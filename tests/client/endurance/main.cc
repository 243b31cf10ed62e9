// The two ends of a long run (endurance.py), on the public client:
//   endurance write SERVERS TOPIC PARTITIONS RATE    numbers the records of each partition; until SIGTERM
//   endurance read SERVERS GROUP TOPIC PROTOCOL      a member of the group; until SIGTERM
//   endurance dump SERVERS TOPIC                     everything that is there
// Each prints lines `partition number offset`: what was acknowledged, or what was read. `?` in place of the offset:
// nobody knows whether it was written; `-`: it was not.
#include <highwater/client.h>

#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <string>
#include <thread>
#include <vector>

namespace kafka = highwater::kafka;
using std::chrono::milliseconds;

namespace {

volatile std::sig_atomic_t ended = 0;

int complain(const kafka::Error& error) {
  std::fprintf(stderr, "%s\n", error.text.c_str());
  return 1;
}

int write(const char* servers, const char* topic, int partitions, long rate) {
  auto producer = kafka::Producer::open({{"bootstrap.servers", servers}, {"compression.type", "lz4"}});
  if (!producer) return complain(producer.error());
  std::vector<long> next(static_cast<std::size_t>(partitions));
  const auto start = std::chrono::steady_clock::now();
  for (long sent = 0; ended == 0; ++sent) {
    const int partition = static_cast<int>(sent % partitions);
    const long number = next[static_cast<std::size_t>(partition)]++;
    const std::string value = std::to_string(number);
    const auto note = [partition, number](const kafka::Result<kafka::Delivered>& result) {
      if (result) {
        std::printf("%d %ld %lld\n", partition, number, static_cast<long long>(result->offset));
      } else {
        std::printf("%d %ld %s\n", partition, number, result.error().maybe_done ? "?" : "-");
        complain(result.error());
      }
    };
    const auto taken = producer->send({.topic = topic, .value = value, .partition = partition}, note);
    if (!taken) return complain(taken.error());
    std::this_thread::sleep_until(start + std::chrono::microseconds(1'000'000 * sent / rate));
  }
  producer->close();
  return 0;
}

void print(const kafka::Records& records) {
  for (const kafka::Received& record : records)
    std::printf("%d %s %lld\n", record.partition, std::string(record.value.value_or("?")).c_str(),
                static_cast<long long>(record.offset));
  std::fflush(stdout);
}

int read(const char* servers, const char* group, const char* topic, const char* protocol) {
  auto consumer = kafka::Consumer::open({{"bootstrap.servers", servers},
                                         {"group.id", group},
                                         {"group.protocol", protocol},
                                         {"auto.offset.reset", "earliest"},
                                         {"session.timeout.ms", "6000"},
                                         {"heartbeat.interval.ms", "1000"},
                                         {"auto.commit.interval.ms", "500"}});
  if (!consumer) return complain(consumer.error());
  if (const auto joined = consumer->subscribe({topic}); !joined) return complain(joined.error());
  while (ended == 0) {
    const auto records = consumer->poll(milliseconds(200));
    if (records) {
      print(*records);
    } else {
      complain(records.error());
    }
  }
  const auto closed = consumer->close();
  return closed ? 0 : complain(closed.error());
}

int dump(const char* servers, const char* topic) {
  auto consumer = kafka::Consumer::open({{"bootstrap.servers", servers}});
  if (!consumer) return complain(consumer.error());
  const auto count = consumer->partition_count(topic);
  if (!count) return complain(count.error());
  kafka::Partitions all;
  for (std::int32_t i = 0; i < *count; ++i) all.insert({topic, i});
  const auto ends = consumer->offsets_for(all, kafka::latest);
  if (!ends) return complain(ends.error());
  if (const auto assigned = consumer->assign(all); !assigned) return complain(assigned.error());
  for (const kafka::Partition& partition : all)
    if (const auto sought = consumer->seek(partition, kafka::earliest); !sought) return complain(sought.error());
  for (const auto& [partition, end] : *ends)
    for (auto at = consumer->position(partition); at && *at < end; at = consumer->position(partition)) {
      const auto records = consumer->poll(milliseconds(200));
      if (!records) return complain(records.error());
      print(*records);
    }
  return 0;
}

}  // namespace

int main(int count, char** words) {
  std::signal(SIGTERM, [](int) { ended = 1; });
  const std::string verb = count > 1 ? words[1] : "";
  if (verb == "write" && count == 6) return write(words[2], words[3], std::stoi(words[4]), std::stol(words[5]));
  if (verb == "read" && count == 6) return read(words[2], words[3], words[4], words[5]);
  if (verb == "dump" && count == 4) return dump(words[2], words[3]);
  return 2;
}
