// rawgen: loads a Kafka server over plain sockets and prints one line of JSON. It costs so little itself that the
// server is what is measured. Every answer is checked, and after producing the topic's end offset is.
//   rawgen produce port=9092 topic=t partitions=1 bytes=65536 window=16 connections=1 seconds=10 acks=-1
//   rawgen delete  port=9092 topic=t
//   rawgen fetch   port=9092 topic=t bytes=1048576 window=2 connections=1 seconds=10   (a topic of one `produce` run)
//   rawgen history port=9092 topic=t partitions=1 bytes=1048576 connections=1 seconds=10   (a consumer per connection)
//   rawgen steady  port=9092 topic=t rate=5000 value=1000 seconds=5   (an empty topic of one partition)
// tls=1 is for one connection. With once=1, each consumer of `history` reads its partition once. user=NAME logs in.
// `produce` sends the batch in file=PATH if given, and ends early after requests=N or on SIGUSR1.
#include <poll.h>
#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <deque>
#include <fstream>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "arguments.h"
#include "connection.h"
#include "steady.h"
#include "timeline.h"
#include "wire.h"

namespace bench {
namespace {

constexpr int topic_already_exists = 36;

struct Options {
  int port = 9092;
  std::string topic = "rawgen";
  int partitions = 1;
  std::size_t bytes = 65'536;
  std::size_t batch = 65'536;  // fetch: of what size the topic's batches are
  int batches = 1;             // produce: in each request, for as many partitions
  int window = 16;
  int connections = 1;
  double seconds = 10;
  int acks = -1;
  int tls = 0;
  int once = 0;
  int gap_us = 0;  // the least time between two requests of a connection
  std::string user;
  std::string file;
  std::size_t requests = SIZE_MAX;

  Connection::Transport transport() const {
    return tls != 0 ? Connection::Transport::tls : Connection::Transport::plain;
  }
};

double own_cpu_seconds() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](timeval t) { return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_usec) / 1e6; };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

struct Totals {
  std::int64_t requests = 0;
  std::int64_t bytes = 0;
  Timeline timeline;
  double seconds = 0;

  void add(std::int64_t latency, std::size_t answered_bytes) {
    ++requests;
    bytes += static_cast<std::int64_t>(answered_bytes);
    timeline.add(latency);
  }
};

void print(const char* mode, const Totals& totals) {
  std::printf(
      "{\"mode\":\"%s\",\"seconds\":%.3f,\"requests\":%lld,\"bytes\":%lld,\"mb_per_s\":%.1f,\"requests_per_s\":%.0f,"
      "\"p50_us\":%.1f,\"p99_us\":%.1f,\"client_cpu_s\":%.2f,%s}\n",
      mode, totals.seconds, static_cast<long long>(totals.requests), static_cast<long long>(totals.bytes),
      static_cast<double>(totals.bytes) / 1e6 / totals.seconds, static_cast<double>(totals.requests) / totals.seconds,
      totals.timeline.latencies().percentile_us(0.5), totals.timeline.latencies().percentile_us(0.99),
      own_cpu_seconds(), totals.timeline.json().c_str());
}

// Connections with requests under way; each turn takes what has come and fills the windows again.
class Load {
 public:
  // `next` makes the request of a lane; `check` looks at its answer and returns how many bytes count.
  virtual std::string_view next(std::size_t lane) = 0;
  virtual std::size_t check(std::size_t lane, std::string_view answer) = 0;
  virtual bool is_finished(std::size_t /*lane*/) const { return false; }

  Totals run(const Options& options);

 protected:
  ~Load() = default;

 private:
  struct Lane {
    std::unique_ptr<Connection> connection;
    std::deque<std::int64_t> sent_at;
  };
  void fill(const Options& options, std::size_t lane);
  void take(std::size_t lane, Totals& totals);

  std::vector<Lane> lanes_;
  std::string outgoing_;
};

void Load::fill(const Options& options, std::size_t lane) {
  Lane& one = lanes_[lane];
  outgoing_.clear();
  std::int64_t now = now_ns();
  while (one.sent_at.size() < static_cast<std::size_t>(options.window) && !is_finished(lane)) {
    if (options.gap_us > 0 && !one.sent_at.empty()) {
      std::this_thread::sleep_for(std::chrono::microseconds(options.gap_us) -
                                  std::chrono::nanoseconds(now_ns() - one.sent_at.back()));
      now = now_ns();
    }
    outgoing_ += next(lane);
    one.sent_at.push_back(now);
    if (options.gap_us == 0 && outgoing_.size() < 262'144) continue;
    one.connection->send(outgoing_);
    outgoing_.clear();
  }
  one.connection->send(outgoing_);
}

void Load::take(std::size_t lane, Totals& totals) {
  Lane& one = lanes_[lane];
  const std::int64_t now = now_ns();
  std::string_view answer;
  while (one.connection->next_answer(answer)) {
    const std::size_t counted = check(lane, answer);
    totals.add(now - one.sent_at.front(), counted);
    one.sent_at.pop_front();
  }
}

Totals Load::run(const Options& options) {
  for (int i = 0; i < options.connections; ++i)
    lanes_.push_back({std::make_unique<Connection>(options.port, options.transport(), options.user), {}});
  std::vector<pollfd> polls;
  for (const Lane& lane : lanes_) polls.push_back({lane.connection->fd(), POLLIN, 0});
  Totals totals;
  const std::int64_t start = now_ns();
  const auto end = start + static_cast<std::int64_t>(options.seconds * 1e9);
  for (std::size_t lane = 0; lane < lanes_.size(); ++lane) fill(options, lane);
  bool sending = true;
  for (std::size_t open = lanes_.size(); open > 0;) {
    if (lanes_.size() > 1 && ::poll(polls.data(), polls.size(), 60'000) == 0) fail("no answer for a minute");
    sending = sending && now_ns() < end && !is_interrupted;
    open = 0;
    for (std::size_t lane = 0; lane < lanes_.size(); ++lane) {
      Lane& one = lanes_[lane];
      const auto wait = lanes_.size() == 1 ? Connection::Wait::yes : Connection::Wait::no;
      const bool is_readable = lanes_.size() == 1 || polls[lane].revents != 0;
      if (is_readable && !one.sent_at.empty() && one.connection->receive(wait)) {
        take(lane, totals);
        if (sending) fill(options, lane);
      }
      if (!one.sent_at.empty()) ++open;
    }
  }
  totals.seconds = static_cast<double>(now_ns() - start) / 1e9;
  return totals;
}

Batch batch_for(const Options& options) {
  if (options.file.empty()) return build_batch(options.bytes);
  std::ifstream file(options.file, std::ios::binary);
  const std::string bytes(std::istreambuf_iterator<char>(file), {});
  const auto records = static_cast<int>(count_records(bytes));
  if (records == 0) fail("no batch in " + options.file);
  return {bytes, records};
}

class ProduceLoad final : public Load {
 public:
  explicit ProduceLoad(const Options& options)
      : batch_(batch_for(options)), batches_(options.batches), most_(options.requests) {
    for (int i = 0; i < options.partitions; i += batches_) {
      requests_.push_back(produce_request({options.topic, i}, options.acks, batch_.bytes, batches_));
    }
  }
  std::string_view next(std::size_t) override { return requests_[turn_++ % requests_.size()]; }
  std::size_t check(std::size_t, std::string_view answer) override {
    if (const int error = produce_error(answer); error != 0) {
      fail("a Produce was refused: error code " + std::to_string(error));
    }
    return batch_.bytes.size() * static_cast<std::size_t>(batches_);
  }
  bool is_finished(std::size_t) const override { return turn_ >= most_; }
  const Batch& batch() const { return batch_; }

 private:
  Batch batch_;
  int batches_;
  std::size_t most_;
  std::vector<std::string> requests_;
  std::size_t turn_ = 0;
};

// Nothing answers acks=0: what was sent counts, and is checked by the end offset.
Totals run_unanswered(ProduceLoad& load, const Options& options) {
  Connection connection(options.port, options.transport(), options.user);
  Totals totals;
  const std::int64_t start = now_ns();
  const auto end = start + static_cast<std::int64_t>(options.seconds * 1e9);
  while (now_ns() < end) {
    connection.send(load.next(0));
    totals.add(0, load.batch().bytes.size());
  }
  // The connection must be read to its end before it is closed: an answered request behind them all says that it was.
  connection.ask(end_offset_request({options.topic, 0}));
  totals.seconds = static_cast<double>(now_ns() - start) / 1e9;
  return totals;
}

int produce(const Options& options) {
  Connection control(options.port, options.transport(), options.user);
  const int error = topic_error(control.ask(create_topic_request(options.topic, options.partitions)));
  if (error != 0 && error != topic_already_exists)
    fail("CreateTopics was refused: error code " + std::to_string(error));
  const auto count = [&] {
    std::int64_t sum = 0;
    for (int i = 0; i < options.partitions; ++i) sum += wait_for_end_offset(control, {options.topic, i});
    return sum;
  };
  const std::int64_t before = count();
  ProduceLoad load(options);
  const Totals totals = options.acks == 0 ? run_unanswered(load, options) : load.run(options);
  const std::int64_t sent = totals.requests * options.batches * load.batch().records;
  // With acks=1, followers may still be copying.
  const std::int64_t deadline = now_ns() + (options.acks == 1 ? 10'000'000'000 : 0);
  std::int64_t stored = count() - before;
  while (stored < sent && now_ns() < deadline) stored = count() - before;
  if (stored != sent) fail("the topic holds " + std::to_string(stored) + " records of " + std::to_string(sent));
  print("produce", totals);
  return 0;
}

// Goes through the topic in steps of what one answer holds, from its start again when it comes to the end.
class FetchLoad final : public Load {
 public:
  FetchLoad(const Options& options, std::int64_t end) : options_(options), end_(end) {
    const Batch batch = build_batch(options.batch);
    const auto batches = std::max<std::size_t>(1, options.bytes / batch.bytes.size());
    step_ = static_cast<std::int64_t>(batches) * batch.records;
    least_ = batch.bytes.size();  // an answer may end where a segment ends
    if (end < step_) fail("the topic holds less than one answer: produce first");
    asked_.resize(static_cast<std::size_t>(options.connections));
  }
  std::string_view next(std::size_t lane) override {
    if (offset_ + step_ > end_) offset_ = 0;
    asked_[lane].push_back(offset_);
    request_ = fetch_request({options_.topic, 0}, offset_, static_cast<std::int32_t>(options_.bytes));
    offset_ += step_;
    return request_;
  }
  std::size_t check(std::size_t lane, std::string_view answer) override {
    const std::int64_t expected = asked_[lane].front();
    asked_[lane].pop_front();
    const Fetched got = fetched(answer);
    if (got.error != 0) fail("a Fetch was refused: error code " + std::to_string(got.error));
    if (got.records.size() < least_) fail("a Fetch answered " + std::to_string(got.records.size()) + " bytes");
    if (Reader(got.records).i64() != expected) fail("a Fetch answered from another offset than asked for");
    return got.records.size();
  }

 private:
  Options options_;
  std::int64_t end_;
  std::int64_t step_;
  std::size_t least_;
  std::int64_t offset_ = 0;
  std::string request_;
  std::vector<std::deque<std::int64_t>> asked_;
};

int fetch(const Options& options) {
  Connection control(options.port, options.transport(), options.user);
  FetchLoad load(options, wait_for_end_offset(control, {options.topic, 0}));
  const Totals totals = load.run(options);
  print("fetch", totals);
  return 0;
}

// Consumers that start at evenly spaced offsets, and again at the first one when they reach the end. An answer may be
// empty, as from a remote store that is busy.
class HistoryLoad final : public Load {
 public:
  HistoryLoad(const Options& options, Connection& control)
      : bytes_(static_cast<std::int32_t>(options.bytes)), reads_once_(options.once != 0) {
    for (int lane = 0; lane < options.connections; ++lane) {
      const Target target{options.topic, lane % options.partitions};
      const std::int64_t end = wait_for_end_offset(control, target);
      const std::int64_t offset = reads_once_ ? 0 : end * lane / options.connections;
      consumers_.push_back({.target = target, .offset = offset, .end = end});
    }
  }
  std::string_view next(std::size_t lane) override {
    Consumer& consumer = consumers_[lane];
    if (consumer.offset >= consumer.end) consumer.offset = 0;
    request_ = fetch_request(consumer.target, consumer.offset, bytes_);
    return request_;
  }
  std::size_t check(std::size_t lane, std::string_view answer) override {
    const Fetched got = fetched(answer);
    if (got.error != 0) fail("a Fetch was refused: error code " + std::to_string(got.error));
    if (got.records.empty()) return 0;
    const std::int64_t first = Reader(got.records).i64();
    const std::int64_t after = first + count_records(got.records);
    std::int64_t& offset = consumers_[lane].offset;
    if (first > offset || after <= offset) fail("a Fetch answered from another offset than asked for");
    offset = after;
    return got.records.size();
  }
  bool is_finished(std::size_t lane) const override {
    return reads_once_ && consumers_[lane].offset >= consumers_[lane].end;
  }

 private:
  struct Consumer {
    Target target;
    std::int64_t offset;
    std::int64_t end;
  };
  std::int32_t bytes_;
  bool reads_once_;
  std::vector<Consumer> consumers_;
  std::string request_;
};

int history(Options options) {
  options.window = 1;  // the next offset depends on the answer
  Connection control(options.port, options.transport(), options.user);
  HistoryLoad load(options, control);
  print("history", load.run(options));
  return 0;
}

int delete_topic(const Options& options) {
  Connection control(options.port, options.transport(), options.user);
  const int error = topic_error(control.ask(delete_topic_request(options.topic)));
  if (error != 0) fail("DeleteTopics was refused: error code " + std::to_string(error));
  return 0;
}

Options parse(int count, char** words) {
  Options options;
  parse_words(count, words,
              {{"port", &options.port},
               {"topic", &options.topic},
               {"partitions", &options.partitions},
               {"bytes", &options.bytes},
               {"batch", &options.batch},
               {"batches", &options.batches},
               {"window", &options.window},
               {"connections", &options.connections},
               {"seconds", &options.seconds},
               {"acks", &options.acks},
               {"tls", &options.tls},
               {"once", &options.once},
               {"gap_us", &options.gap_us},
               {"file", &options.file},
               {"requests", &options.requests},
               {"user", &options.user}});
  return options;
}

}  // namespace
}  // namespace bench

int main(int count, char** words) {
  const std::string mode = count > 1 ? words[1] : "";
  if (mode == "steady") return bench::steady(count, words);
  bench::end_runs_on_signal();
  const bench::Options options = bench::parse(count, words);
  if (mode == "produce") return bench::produce(options);
  if (mode == "fetch") return bench::fetch(options);
  if (mode == "history") return bench::history(options);
  if (mode == "delete") return bench::delete_topic(options);
  bench::fail("the first word is `produce`, `fetch`, `history`, `steady` or `delete`");
}
