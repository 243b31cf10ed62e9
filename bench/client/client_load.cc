// Load through our public client, for bench/client/clients.py: `client_load produce|consume SERVERS TOPIC RECORDS BYTES
// CODEC`. What it costs is read from outside.
#include <highwater/client.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <string>

namespace kafka = highwater::kafka;

namespace {

int complain(const kafka::Error& error) {
  std::fprintf(stderr, "%s\n", error.text.c_str());
  return 1;
}

int produce(const char* servers, const char* topic, long records, const std::string& value, const char* codec) {
  auto producer = kafka::Producer::open({{"bootstrap.servers", servers}, {"compression.type", codec}});
  if (!producer) return complain(producer.error());
  std::atomic<long> delivered = 0;
  std::atomic_flag told;
  const auto note = [&](const kafka::Result<kafka::Delivered>& result) {
    if (result) {
      delivered.fetch_add(1, std::memory_order_relaxed);
    } else if (!told.test_and_set()) {
      complain(result.error());
    }
  };
  for (long i = 0; i < records; ++i)
    if (const auto taken = producer->send({.topic = topic, .value = value}, note); !taken)
      return complain(taken.error());
  producer->close();
  return delivered == records ? 0 : 1;
}

int consume(const char* servers, const char* topic, long records, std::size_t bytes) {
  auto consumer = kafka::Consumer::open({{"bootstrap.servers", servers}, {"auto.offset.reset", "earliest"}});
  if (!consumer) return complain(consumer.error());
  const auto partitions = consumer->partition_count(topic);
  if (!partitions) return complain(partitions.error());
  kafka::Partitions all;
  for (std::int32_t i = 0; i < *partitions; ++i) all.insert({topic, i});
  if (const auto assigned = consumer->assign(all); !assigned) return complain(assigned.error());
  while (records > 0) {
    const auto polled = consumer->poll(std::chrono::seconds(10));
    if (!polled) return complain(polled.error());
    if (polled->empty()) return complain({.text = "nothing came for ten seconds"});
    for (const kafka::Received& record : *polled) records -= record.value->size() == bytes ? 1 : 0;
  }
  return 0;
}

}  // namespace

int main(int count, char** words) {
  if (count != 7) return 2;
  const std::string kind = words[1];
  const long records = std::stol(words[4]);
  const auto bytes = static_cast<std::size_t>(std::stol(words[5]));
  return kind == "produce" ? produce(words[2], words[3], records, std::string(bytes, 'x'), words[6])
                           : consume(words[2], words[3], records, bytes);
}
