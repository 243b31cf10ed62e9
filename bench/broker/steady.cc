// A producer and a consumer of one partition. The producer does as Kafka's client without lingering: what is due goes
// out in one batch as soon as fewer than five requests are under way, with acks=all. Records that wait for that count
// from the moment at which they were due.
#include "steady.h"

#include <poll.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <string>
#include <string_view>
#include <vector>

#include "arguments.h"
#include "connection.h"
#include "latencies.h"
#include "wire.h"

namespace bench {
namespace {

constexpr int under_way_max = 5;  // max.in.flight.requests.per.connection
constexpr int batch_records_max = 64;
constexpr std::int32_t fetch_bytes = 1 << 20;
constexpr std::int64_t patience = 30'000'000'000;

struct Options {
  int port = 9092;
  std::string topic = "steady";
  int rate = 5'000;
  std::size_t value = 1'000;
  double seconds = 5;
};

class Steady {
 public:
  explicit Steady(const Options& options)
      : target_{options.topic, 0},
        pause_(1'000'000'000 / options.rate),
        total_(static_cast<std::int64_t>(options.seconds * options.rate)),
        producer_(options.port),
        consumer_(options.port) {
    for (int records = 1; records <= batch_records_max; ++records)
      requests_.push_back(produce_request(target_, -1, build_batch_of(records, options.value).bytes));
  }

  void run();
  void print() const;

 private:
  std::int64_t due_at(std::int64_t record) const { return start_ + record * pause_; }
  void produce();
  void take_acknowledgements();
  void consume();
  void wait();

  Target target_;
  std::int64_t pause_;  // between two records, in ns
  std::int64_t total_;
  Connection producer_;
  Connection consumer_;
  std::vector<std::string> requests_;  // of one record, of two, ...
  std::int64_t start_ = 0;
  std::int64_t sent_ = 0;
  std::int64_t consumed_ = 0;
  std::int64_t batches_ = 0;
  int under_way_ = 0;
  Latencies latencies_;
};

void Steady::produce() {
  while (under_way_ < under_way_max && sent_ < total_) {
    const std::int64_t due = std::min(total_, (now_ns() - start_) / pause_ + 1);
    const std::int64_t count = std::min<std::int64_t>(due - sent_, batch_records_max);
    if (count <= 0) return;
    producer_.send(requests_[static_cast<std::size_t>(count - 1)]);
    sent_ += count;
    ++batches_;
    ++under_way_;
  }
}

void Steady::take_acknowledgements() {
  if (!producer_.receive(Connection::Wait::no)) return;
  std::string_view answer;
  while (producer_.next_answer(answer)) {
    if (const int error = produce_error(answer); error != 0)
      fail("a Produce was refused: error code " + std::to_string(error));
    --under_way_;
  }
}

void Steady::consume() {
  if (!consumer_.receive(Connection::Wait::no)) return;
  std::string_view answer;
  while (consumer_.next_answer(answer)) {
    const Fetched got = fetched(answer);
    if (got.error != 0) fail("a Fetch was refused: error code " + std::to_string(got.error));
    const std::int64_t now = now_ns();
    for (std::int64_t left = count_records(got.records); left > 0; --left) latencies_.add(now - due_at(consumed_++));
    if (consumed_ < total_) consumer_.send(fetch_request(target_, consumed_, fetch_bytes));
  }
}

// Until something comes, or the next record is due.
void Steady::wait() {
  std::int64_t pause = patience;
  if (under_way_ < under_way_max && sent_ < total_) pause = std::max<std::int64_t>(due_at(sent_) - now_ns(), 0);
  const timespec time{pause / 1'000'000'000, pause % 1'000'000'000};
  std::array<pollfd, 2> polls{{{producer_.fd(), POLLIN, 0}, {consumer_.fd(), POLLIN, 0}}};
  if (::ppoll(polls.data(), polls.size(), &time, nullptr) == 0 && pause == patience)
    fail("nothing came for half a minute");
}

void Steady::run() {
  if (wait_for_end_offset(producer_, target_) != 0) fail("the topic is not empty");
  consumer_.send(fetch_request(target_, 0, fetch_bytes));
  start_ = now_ns();
  while (consumed_ < total_ || under_way_ > 0) {
    produce();
    wait();
    take_acknowledgements();
    consume();
  }
}

void Steady::print() const {
  std::printf("{\"records\":%lld,\"batches\":%lld,\"p50_us\":%.1f,\"p99_us\":%.1f,\"p999_us\":%.1f}\n",
              static_cast<long long>(consumed_), static_cast<long long>(batches_), latencies_.percentile_us(0.5),
              latencies_.percentile_us(0.99), latencies_.percentile_us(0.999));
}

}  // namespace

int steady(int count, char** words) {
  Options options;
  parse_words(count, words,
              {{"port", &options.port},
               {"topic", &options.topic},
               {"rate", &options.rate},
               {"value", &options.value},
               {"seconds", &options.seconds}});
  Steady load(options);
  load.run();
  load.print();
  return 0;
}

}  // namespace bench
