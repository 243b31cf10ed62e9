// Producers and consumers of librdkafka. Each line on standard input is a command of clients.py, which describes them,
// and is answered with "ok JSON" or "FAIL why".
#include <librdkafka/rdkafka.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <fstream>
#include <functional>
#include <iostream>
#include <iterator>
#include <map>
#include <memory>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/foundation/base/mutex.h"
#include "timeline.h"

namespace bench {
namespace {

using highwater::Mutex;
using highwater::MutexLock;
using Settings = std::map<std::string, std::string>;
using Handle = std::unique_ptr<rd_kafka_t, decltype(&rd_kafka_destroy)>;
using Topic = std::unique_ptr<rd_kafka_topic_t, decltype(&rd_kafka_topic_destroy)>;
using Message = std::unique_ptr<rd_kafka_message_t, decltype(&rd_kafka_message_destroy)>;
using Partitions = std::unique_ptr<rd_kafka_topic_partition_list_t, decltype(&rd_kafka_topic_partition_list_destroy)>;

constexpr int patience_ms = 120'000;
constexpr int poll_ms = 100;
constexpr std::int64_t ns_per_ms = 1'000'000;

void require(bool holds, const char* complaint) {
  if (holds) return;
  std::cout << "FAIL " << complaint << std::endl;
  std::_Exit(1);
}
void check(rd_kafka_resp_err_t error) { require(error == RD_KAFKA_RESP_ERR_NO_ERROR, rd_kafka_err2str(error)); }
void check(const rd_kafka_error_t* error) {
  if (error != nullptr) require(false, rd_kafka_error_string(error));
}

void await(const std::function<bool()>& holds, const char* complaint) {
  for (int waited = 0; !holds(); waited += 2) {
    require(waited < patience_ms, complaint);
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
}

void in_parallel(std::size_t count, const std::function<void(std::size_t)>& work) {
  std::vector<std::jthread> threads;
  for (std::size_t i = 0; i < count; ++i) threads.emplace_back(work, i);
}

std::int64_t after(double seconds) { return now_ns() + static_cast<std::int64_t>(seconds * 1e9); }

Partitions no_partitions() { return {rd_kafka_topic_partition_list_new(1), rd_kafka_topic_partition_list_destroy}; }

Handle open_client(rd_kafka_type_t type, const Settings& settings, rd_kafka_conf_t* conf = rd_kafka_conf_new()) {
  char error[512] = "";
  for (const auto& [key, value] : settings)
    require(rd_kafka_conf_set(conf, key.c_str(), value.c_str(), error, sizeof error) == RD_KAFKA_CONF_OK, error);
  Handle client(rd_kafka_new(type, conf, error, sizeof error), rd_kafka_destroy);
  require(client != nullptr, error);
  return client;
}

Topic open_topic(const Handle& client, const std::string& name) {
  return {rd_kafka_topic_new(client.get(), name.c_str(), nullptr), rd_kafka_topic_destroy};
}

int count_partitions(const Handle& client, const Topic& topic) {
  const struct rd_kafka_metadata* metadata = nullptr;
  check(rd_kafka_metadata(client.get(), 0, topic.get(), &metadata, patience_ms));
  const int count = metadata->topics[0].partition_cnt;
  rd_kafka_metadata_destroy(metadata);
  return count;
}

Settings numbered(Settings settings, const std::string& key, std::size_t number) {
  if (settings.contains(key)) settings[key] += "-" + std::to_string(number);
  return settings;
}

// The start of each value.
struct Stamp {
  std::int64_t number;
  std::int64_t due_ns;
};

Stamp stamp_of(const Message& message) {
  check(message->err);
  Stamp stamp{};
  require(message->len >= sizeof stamp, "a value is too short");
  std::memcpy(&stamp, message->payload, sizeof stamp);
  return stamp;
}

// The timeline of the current run, for all threads.
class Recorder {
 public:
  // Consumers may get the `count` records from the number `first` on.
  void begin(std::int64_t first = 0, std::int64_t count = 0) {
    const MutexLock lock(mutex_);
    first_ = first;
    arrived_.assign(static_cast<std::size_t>(count), false);
    timeline_ = {};
  }
  void add(std::int64_t latency_ns) {
    const MutexLock lock(mutex_);
    timeline_.add(latency_ns);
  }
  void add_arrival(Stamp stamp) {
    const MutexLock lock(mutex_);
    require(stamp.number < first_ + std::ssize(arrived_), "other records arrived than were sent");
    // Without idempotence, which is off by default, a retry can store a record twice.
    const auto index = static_cast<std::size_t>(stamp.number - first_);
    if (stamp.number < first_ || arrived_[index]) return;
    arrived_[index] = true;
    timeline_.add(now_ns() - stamp.due_ns);
  }
  std::int64_t count() {
    const MutexLock lock(mutex_);
    return timeline_.count();
  }
  std::string json() {
    const MutexLock lock(mutex_);
    return timeline_.json();
  }

 private:
  Mutex mutex_;
  Timeline timeline_ HW_GUARDED_BY(mutex_);
  std::int64_t first_ HW_GUARDED_BY(mutex_) = 0;
  std::vector<bool> arrived_ HW_GUARDED_BY(mutex_);
};

// Reads all partitions without a group.
class Reader {
 public:
  // `from` is RD_KAFKA_OFFSET_BEGINNING or RD_KAFKA_OFFSET_END.
  Reader(const Settings& settings, const std::string& topic, std::int64_t from)
      : client_(open_client(RD_KAFKA_CONSUMER, settings)),
        topic_(open_topic(client_, topic)),
        queue_(rd_kafka_queue_new(client_.get())),
        partitions_(count_partitions(client_, topic_)) {
    // A logical offset would be resolved later, perhaps after the first records.
    const Partitions starts = no_partitions();
    for (int i = 0; i < partitions_; ++i)
      rd_kafka_topic_partition_list_add(starts.get(), topic.c_str(), i)->offset = from;
    check(rd_kafka_offsets_for_times(client_.get(), starts.get(), patience_ms));
    for (int i = 0; i < partitions_; ++i) {
      check(starts->elems[i].err);
      rd_kafka_consume_start_queue(topic_.get(), starts->elems[i].partition, starts->elems[i].offset, queue_);
    }
  }
  ~Reader() {
    for (int i = 0; i < partitions_; ++i) rd_kafka_consume_stop(topic_.get(), i);
    rd_kafka_queue_destroy(queue_);
  }
  int partitions() const { return partitions_; }
  Message next(int wait_ms) { return {rd_kafka_consume_queue(queue_, wait_ms), rd_kafka_message_destroy}; }

 private:
  Handle client_;
  Topic topic_;
  rd_kafka_queue_t* queue_;
  int partitions_;
};

struct Records {
  std::string values;  // taken in turn
  std::size_t value_bytes = 0;
  std::int64_t keys = 0;
};

// Used by one thread at a time.
class Producer {
 public:
  Producer(const Settings& settings, const std::string& topic, const Records& records)
      : records_(records),
        client_(open_client(RD_KAFKA_PRODUCER, settings, with_reports(this))),
        topic_(open_topic(client_, topic)) {
    require(count_partitions(client_, topic_) > 0, "the topic is missing");
  }
  rd_kafka_t* client() { return client_.get(); }
  void record_acknowledgements(Recorder* recorder) { recorder_ = recorder; }

  void send(Stamp stamp) {
    const std::size_t at = static_cast<std::size_t>(stamp.number) * records_.value_bytes % records_.values.size();
    value_.assign(records_.values, at, records_.value_bytes);
    std::memcpy(value_.data(), &stamp, sizeof stamp);
    const std::int64_t key = stamp.number % 4 == 0 ? stamp.number : stamp.number % records_.keys;
    while (rd_kafka_produce(topic_.get(), RD_KAFKA_PARTITION_UA, RD_KAFKA_MSG_F_COPY, value_.data(), value_.size(),
                            &key, sizeof key, nullptr) != 0) {
      if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL) check(rd_kafka_last_error());
      rd_kafka_poll(client(), poll_ms);
    }
    if (++sent_ % 100 == 0) rd_kafka_poll(client(), 0);
  }
  void wait_for_fewer_than(std::int64_t in_flight) {
    while (sent_ - acknowledged_ >= in_flight) rd_kafka_poll(client(), poll_ms);
  }

 private:
  static rd_kafka_conf_t* with_reports(Producer* to) {
    rd_kafka_conf_t* const conf = rd_kafka_conf_new();
    rd_kafka_conf_set_opaque(conf, to);
    rd_kafka_conf_set_dr_msg_cb(conf, [](rd_kafka_t*, const rd_kafka_message_t* message, void* opaque) {
      check(message->err);
      Producer& self = *static_cast<Producer*>(opaque);
      ++self.acknowledged_;
      if (self.recorder_ != nullptr) self.recorder_->add(rd_kafka_message_latency(message) * 1'000);
    });
    return conf;
  }

  const Records& records_;
  Recorder* recorder_ = nullptr;
  std::int64_t sent_ = 0;
  std::int64_t acknowledged_ = 0;
  std::string value_;
  Handle client_;
  Topic topic_;
};

// The words of a command.
class Arguments {
 public:
  explicit Arguments(const std::string& line) : words_(line) {}
  template <class T>
  T next() {
    T word{};
    require(static_cast<bool>(words_ >> word), "an argument is missing");
    return word;
  }
  Settings settings() {
    Settings found;
    for (std::string word; words_ >> word;) found[word.substr(0, word.find('='))] = word.substr(word.find('=') + 1);
    return found;
  }

 private:
  std::istringstream words_;
};

class Clients {
 public:
  // The members of the answer.
  std::string run(Arguments arguments) {
    const auto command = arguments.next<std::string>();
    if (command == "steady") return steady(arguments);
    if (command == "flood") return flood(arguments);
    if (command == "transact") return transact(arguments);
    if (command == "commit") return commit(arguments);
    if (command == "drain") return drain(arguments);
    if (command == "producers") {
      open_producers(arguments);
    } else if (command == "consumers") {
      open_consumers(arguments);
    } else if (command == "committers") {
      open_committers(arguments);
    } else {
      require(command == "close", "an unknown command");
      close_consumers();
      producers_.clear();
      committers_.clear();
      sent_ = 0;
      is_interrupted = false;
    }
    return "";
  }

 private:
  void open_producers(Arguments& arguments) {
    const auto topic = arguments.next<std::string>();
    const auto count = arguments.next<std::size_t>();
    std::ifstream file(arguments.next<std::string>(), std::ios::binary);
    records_ = {
        {std::istreambuf_iterator<char>(file), {}}, arguments.next<std::size_t>(), arguments.next<std::int64_t>()};
    require(!records_.values.empty() && records_.value_bytes >= sizeof(Stamp) && records_.keys > 0,
            "no values or keys");
    const Settings settings = arguments.settings();
    for (std::size_t i = 0; i < count; ++i)
      producers_.emplace_back(numbered(settings, "transactional.id", i), topic, records_);
    if (settings.contains("transactional.id"))
      in_parallel(count,
                  [&](std::size_t i) { check(rd_kafka_init_transactions(producers_[i].client(), patience_ms)); });
  }

  void open_consumers(Arguments& arguments) {
    const auto topic = arguments.next<std::string>();
    const auto count = arguments.next<std::size_t>();
    const Settings settings = arguments.settings();
    close_consumers();
    for (std::size_t i = 0; i < count; ++i)
      consumers_.emplace_back([=, this](const std::stop_token& stop) {
        if (settings.contains("group.id")) return consume_in_group(settings, topic, stop);
        Reader reader(settings, topic, RD_KAFKA_OFFSET_END);
        ++assigned_;
        while (!stop.stop_requested())
          if (const Message message = reader.next(poll_ms)) recorder_.add_arrival(stamp_of(message));
      });
    await([&] { return assigned_ == count; }, "a consumer got no partition");
  }

  void consume_in_group(const Settings& settings, const std::string& topic, const std::stop_token& stop) {
    const Handle client = open_client(RD_KAFKA_CONSUMER, settings);
    const Partitions topics = no_partitions();
    rd_kafka_topic_partition_list_add(topics.get(), topic.c_str(), RD_KAFKA_PARTITION_UA);
    check(rd_kafka_subscribe(client.get(), topics.get()));
    for (bool is_assigned = false; !stop.stop_requested();) {
      if (const Message message{rd_kafka_consumer_poll(client.get(), poll_ms), rd_kafka_message_destroy})
        recorder_.add_arrival(stamp_of(message));
      if (is_assigned) continue;
      rd_kafka_topic_partition_list_t* assignment = nullptr;
      check(rd_kafka_assignment(client.get(), &assignment));
      is_assigned = assignment->cnt > 0;
      rd_kafka_topic_partition_list_destroy(assignment);
      if (is_assigned) ++assigned_;
    }
  }

  void close_consumers() {
    for (std::jthread& consumer : consumers_) consumer.request_stop();
    consumers_.clear();
    assigned_ = 0;
  }

  void open_committers(Arguments& arguments) {
    const auto count = arguments.next<std::size_t>();
    const Settings settings = arguments.settings();
    for (std::size_t i = 0; i < count; ++i)
      committers_.push_back(open_client(RD_KAFKA_CONSUMER, numbered(settings, "group.id", i)));
  }

  std::string steady(Arguments& arguments) {
    const auto rate = arguments.next<std::int64_t>();
    const auto count = static_cast<std::int64_t>(static_cast<double>(rate) * arguments.next<double>());
    recorder_.begin(sent_, count);
    const std::int64_t began = now_ns();
    std::int64_t done = 0;
    for (; done < count && !is_interrupted; ++done) {
      // Whole milliseconds: a sleep for each record would take CPU time from the brokers.
      const std::int64_t due = began + done * 1'000 / rate * ns_per_ms;
      std::this_thread::sleep_for(std::chrono::nanoseconds(due - now_ns()));
      producers_[static_cast<std::size_t>(done) % producers_.size()].send({sent_++, due});
    }
    for (Producer& producer : producers_) producer.wait_for_fewer_than(1);
    await([&] { return recorder_.count() == done; }, "records are missing");
    return recorder_.json();
  }

  std::string flood(Arguments& arguments) {
    const std::int64_t end = after(arguments.next<double>());
    const auto in_flight = arguments.next<std::int64_t>();
    const auto most = arguments.next<std::int64_t>();
    recorder_.begin();
    in_parallel(producers_.size(), [&](std::size_t i) {
      Producer& producer = producers_[i];
      producer.record_acknowledgements(&recorder_);
      for (std::int64_t done = 0; done < most && now_ns() < end; ++done) {
        producer.send({sent_++, 0});
        producer.wait_for_fewer_than(in_flight);
      }
      producer.wait_for_fewer_than(1);
      producer.record_acknowledgements(nullptr);
    });
    return recorder_.json();
  }

  // At least once.
  void repeat_until(std::int64_t end, const std::function<void()>& operation) {
    do {
      const std::int64_t began = now_ns();
      operation();
      recorder_.add(now_ns() - began);
    } while (now_ns() < end);
  }

  std::string transact(Arguments& arguments) {
    const std::int64_t end = after(arguments.next<double>());
    recorder_.begin();
    in_parallel(producers_.size(), [&](std::size_t i) {
      repeat_until(end, [&] {
        check(rd_kafka_begin_transaction(producers_[i].client()));
        producers_[i].send({sent_++, 0});
        check(rd_kafka_commit_transaction(producers_[i].client(), patience_ms));
      });
    });
    return recorder_.json();
  }

  std::string commit(Arguments& arguments) {
    const auto topic = arguments.next<std::string>();
    const std::int64_t end = after(arguments.next<double>());
    recorder_.begin();
    in_parallel(committers_.size(), [&](std::size_t i) {
      const Partitions offsets = no_partitions();
      std::int64_t& offset = rd_kafka_topic_partition_list_add(offsets.get(), topic.c_str(), 0)->offset;
      repeat_until(end, [&] {
        offset = ++sent_;
        check(rd_kafka_commit(committers_[i].get(), offsets.get(), 0));
      });
      const std::int64_t last = std::exchange(offset, RD_KAFKA_OFFSET_INVALID);
      check(rd_kafka_committed(committers_[i].get(), offsets.get(), patience_ms));
      require(offset == last, "the group has another offset than was committed");
    });
    return recorder_.json();
  }

  static std::string drain(Arguments& arguments) {
    const auto topic = arguments.next<std::string>();
    Settings settings = arguments.settings();
    // A full queue would pause fetching for a second, and the end shows only in an empty response.
    settings.insert({{"enable.partition.eof", "true"},
                     {"fetch.wait.max.ms", "10"},
                     {"queued.min.messages", "10000000"},
                     {"queued.max.messages.kbytes", "1000000"}});
    Reader reader(settings, topic, RD_KAFKA_OFFSET_BEGINNING);
    Timeline timeline;
    std::uint64_t sum = 0;
    for (int ended = 0; ended < reader.partitions();) {
      const Message message = reader.next(patience_ms);
      require(message != nullptr, "records are missing");
      if (message->err == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
        ++ended;
      } else {
        sum += static_cast<std::uint64_t>(stamp_of(message).number);
        timeline.add(0);
      }
    }
    return timeline.json() + ",\"sum\":" + std::to_string(sum);
  }

  Recorder recorder_;
  Records records_;
  std::atomic<std::int64_t> sent_ = 0;
  std::atomic<std::size_t> assigned_ = 0;
  std::deque<Producer> producers_;
  std::vector<Handle> committers_;
  std::vector<std::jthread> consumers_;
};

}  // namespace
}  // namespace bench

int main() {
  bench::end_runs_on_signal();
  bench::Clients clients;
  std::cout << "ok" << std::endl;
  for (std::string line; std::getline(std::cin, line);) {
    const std::string members = clients.run(bench::Arguments(line));
    std::cout << "ok {" << members << "}" << std::endl;
  }
  return 0;
}
