// The load of producers.py through librdkafka with its defaults. Each line on standard input is a command, and is
// answered with "ok ..." or "FAIL why". A load ends when all its records are acknowledged.
//   open BOOTSTRAP TOPIC VALUE_BYTES KEYS   a producer, with so many different keys
//   steady RECORDS_PER_SECOND SECONDS       -> records, p99 and p50 in ms from when a record was due to its
//   consumption.
//                                           The first one opens a consumer at the end of the topic.
//   flood SECONDS                           closes the consumer and sends flat out -> records, seconds
//   close
#include <librdkafka/rdkafka.h>

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <iostream>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "latencies.h"

namespace {

constexpr int patience_ms = 120'000;
constexpr std::int64_t ns_per_ms = 1'000'000;

void require(bool holds, const char* complaint) {
  if (holds) return;
  std::cout << "FAIL " << complaint << std::endl;
  std::_Exit(1);
}

void on_delivery(rd_kafka_t*, const rd_kafka_message_t* message, void*) {
  require(message->err == RD_KAFKA_RESP_ERR_NO_ERROR, rd_kafka_err2str(message->err));
}

rd_kafka_t* open_client(rd_kafka_type_t type, const std::string& bootstrap) {
  char error[512];
  rd_kafka_conf_t* const conf = rd_kafka_conf_new();
  rd_kafka_conf_set(conf, "bootstrap.servers", bootstrap.c_str(), error, sizeof error);
  if (type == RD_KAFKA_PRODUCER) {
    rd_kafka_conf_set(conf, "acks", "all", error, sizeof error);
    rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
  }
  rd_kafka_t* const client = rd_kafka_new(type, conf, error, sizeof error);
  require(client != nullptr, error);
  return client;
}

// The start of each value.
struct Stamp {
  std::int64_t number;
  std::int64_t due_ns;
};

// Reads all partitions from their ends, without a group.
class Consumer {
 public:
  Consumer(const std::string& bootstrap, const std::string& topic)
      : client_(open_client(RD_KAFKA_CONSUMER, bootstrap)),
        topic_(rd_kafka_topic_new(client_, topic.c_str(), nullptr)),
        queue_(rd_kafka_queue_new(client_)) {
    const struct rd_kafka_metadata* metadata = nullptr;
    require(rd_kafka_metadata(client_, 0, topic_, &metadata, patience_ms) == 0, "no metadata");
    partitions_ = metadata->topics[0].partition_cnt;
    rd_kafka_metadata_destroy(metadata);
    // RD_KAFKA_OFFSET_END would be resolved later, perhaps after the first records.
    rd_kafka_topic_partition_list_t* const ends = rd_kafka_topic_partition_list_new(partitions_);
    for (int i = 0; i < partitions_; ++i)
      rd_kafka_topic_partition_list_add(ends, topic.c_str(), i)->offset = RD_KAFKA_OFFSET_END;
    require(rd_kafka_offsets_for_times(client_, ends, patience_ms) == 0, "no end offsets");
    for (int i = 0; i < partitions_; ++i) {
      const rd_kafka_topic_partition_t& end = ends->elems[i];
      require(end.err == RD_KAFKA_RESP_ERR_NO_ERROR && end.offset >= 0, "an end offset is missing");
      rd_kafka_consume_start_queue(topic_, end.partition, end.offset, queue_);
    }
    rd_kafka_topic_partition_list_destroy(ends);
  }
  ~Consumer() {
    for (int i = 0; i < partitions_; ++i) rd_kafka_consume_stop(topic_, i);
    rd_kafka_queue_destroy(queue_);
    rd_kafka_topic_destroy(topic_);
    rd_kafka_destroy(client_);
  }

  // Takes the records with these numbers. Returns their latencies.
  bench::Latencies take(std::int64_t first, std::int64_t count) {
    bench::Latencies latencies;
    std::vector<bool> arrived(static_cast<std::size_t>(count));
    for (std::int64_t missing = count; missing > 0;) {
      rd_kafka_message_t* const message = rd_kafka_consume_queue(queue_, patience_ms);
      require(message != nullptr, "records are missing");
      require(message->err == RD_KAFKA_RESP_ERR_NO_ERROR, rd_kafka_err2str(message->err));
      Stamp stamp{};
      std::memcpy(&stamp, message->payload, sizeof stamp);
      rd_kafka_message_destroy(message);
      require(stamp.number < first + count, "other records arrived than were sent");
      // Without idempotence, which is off by default, a retry can store a record twice.
      const auto index = static_cast<std::size_t>(stamp.number - first);
      if (stamp.number < first || arrived[index]) continue;
      arrived[index] = true;
      --missing;
      latencies.add(bench::now_ns() - stamp.due_ns);
    }
    return latencies;
  }

 private:
  rd_kafka_t* client_;
  rd_kafka_topic_t* topic_;
  rd_kafka_queue_t* queue_;
  int partitions_ = 0;
};

class Load {
 public:
  Load(const std::string& bootstrap, const std::string& topic, std::size_t value_bytes, std::int64_t keys)
      : client_(open_client(RD_KAFKA_PRODUCER, bootstrap)),
        topic_(rd_kafka_topic_new(client_, topic.c_str(), nullptr)),
        bootstrap_(bootstrap),
        value_(value_bytes, 0),
        keys_(keys) {
    require(value_bytes >= sizeof(Stamp) && keys > 0, "values are too short, or there are no keys");
    std::minstd_rand random(1);
    for (char& byte : value_) byte = static_cast<char>(random());
  }
  ~Load() {
    rd_kafka_topic_destroy(topic_);
    rd_kafka_destroy(client_);
  }

  void steady(std::int64_t rate, double seconds) {
    if (!consumer_) consumer_ = std::make_unique<Consumer>(bootstrap_, rd_kafka_topic_name(topic_));
    const std::int64_t first = sent_;
    const auto count = static_cast<std::int64_t>(static_cast<double>(rate) * seconds);
    bench::Latencies latencies;
    std::thread consuming([&] { latencies = consumer_->take(first, count); });
    const std::int64_t began = bench::now_ns();
    for (std::int64_t i = 0; i < count; ++i) {
      // Whole milliseconds: a sleep for each record would take CPU time from the brokers.
      const std::int64_t due = began + i * 1000 / rate * ns_per_ms;
      std::this_thread::sleep_for(std::chrono::nanoseconds(due - bench::now_ns()));
      send(due);
    }
    flush();
    consuming.join();
    std::cout << "ok " << count << ' ' << latencies.percentile_us(0.99) / 1e3 << ' '
              << latencies.percentile_us(0.5) / 1e3 << std::endl;
  }

  void flood(double seconds) {
    consumer_.reset();
    const std::int64_t first = sent_;
    const std::int64_t began = bench::now_ns();
    const auto elapsed = [began] { return static_cast<double>(bench::now_ns() - began) / 1e9; };
    while (elapsed() < seconds) send(0);
    flush();
    std::cout << "ok " << sent_ - first << ' ' << elapsed() << std::endl;
  }

 private:
  void send(std::int64_t due_ns) {
    const Stamp stamp{sent_, due_ns};
    std::memcpy(value_.data(), &stamp, sizeof stamp);
    const std::int64_t key = sent_ % keys_;
    while (rd_kafka_produce(topic_, RD_KAFKA_PARTITION_UA, RD_KAFKA_MSG_F_COPY, value_.data(), value_.size(), &key,
                            sizeof key, nullptr) != 0) {
      require(rd_kafka_last_error() == RD_KAFKA_RESP_ERR__QUEUE_FULL, rd_kafka_err2str(rd_kafka_last_error()));
      rd_kafka_poll(client_, 10);
    }
    if (++sent_ % 1000 == 0) rd_kafka_poll(client_, 0);
  }
  void flush() { require(rd_kafka_flush(client_, patience_ms) == 0, "records were not acknowledged"); }

  rd_kafka_t* client_;
  rd_kafka_topic_t* topic_;
  std::string bootstrap_;
  std::unique_ptr<Consumer> consumer_;
  std::string value_;
  std::int64_t keys_;
  std::int64_t sent_ = 0;
};

template <class T>
T next_word() {
  T word{};
  require(static_cast<bool>(std::cin >> word), "an argument is missing");
  return word;
}

}  // namespace

int main() {
  std::unique_ptr<Load> load;
  std::cout << "ok" << std::endl;
  for (std::string command; std::cin >> command;) {
    require((command == "open") == (load == nullptr), "open comes first, and once");
    if (command == "open") {
      const auto bootstrap = next_word<std::string>();
      const auto topic = next_word<std::string>();
      const auto value_bytes = next_word<std::size_t>();
      load = std::make_unique<Load>(bootstrap, topic, value_bytes, next_word<std::int64_t>());
      std::cout << "ok" << std::endl;
    } else if (command == "steady") {
      const auto rate = next_word<std::int64_t>();
      load->steady(rate, next_word<double>());
    } else if (command == "flood") {
      load->flood(next_word<double>());
    } else {
      require(command == "close", "an unknown command");
      load.reset();
      std::cout << "ok" << std::endl;
    }
  }
  return 0;
}
