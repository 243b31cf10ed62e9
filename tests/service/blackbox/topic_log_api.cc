// service/topic_log against the node that topic_log_test.py starts.
#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <cstdlib>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "service/topic_log/topic_log.h"

namespace highwater::services {
namespace {

using namespace std::chrono_literals;

kafka::Config node_config() { return {{"bootstrap.servers", std::getenv("BOOTSTRAP_SERVERS")}}; }

std::array<LogRecord, 1> one(std::string key) { return {{{std::move(key), "v"}}}; }

class Instance {
 public:
  explicit Instance(TopicLogOptions options) {
    options.client = node_config();
    options.timeout = 100s;
    options.on_record = [this](const kafka::Received& record) {
      const std::lock_guard lock(mutex_);
      seen_ += std::string(record.key.value_or("")) + (record.value ? "+" : "-");
    };
    log_ = TopicLog::open(std::move(options), Logger(silent_log_sink(), "test")).value();
    log_->start();
  }

  TopicLog* operator->() { return log_.get(); }
  std::string seen() {
    const std::lock_guard lock(mutex_);
    return seen_;
  }

 private:
  std::mutex mutex_;
  std::string seen_;
  std::unique_ptr<TopicLog> log_;
};

TEST_CASE("the first write creates the topic and other instances read it") {
  Instance writer({.topic = "first", .replicas = 3}), reader({.topic = "first"});
  REQUIRE(reader->read_to_end());
  CHECK(!reader->exists());
  const auto last = writer->write(std::array<LogRecord, 2>{{{"a", "v"}, {"a", std::nullopt}}});
  REQUIRE(last);
  CHECK(writer.seen() == "a+a-");
  REQUIRE(reader->read_to(*last));
  CHECK(reader.seen() == "a+a-");
  CHECK(reader->position() == 2);
}

TEST_CASE("records that were sent survive a stop and replay from all partitions") {
  const TopicLogOptions options{.topic = "spread", .needs_total_order = false, .partitions = 5};
  Instance writer(options);
  REQUIRE(writer->write(one("w")));
  for (char key = 'a'; key < 'k'; ++key) REQUIRE(writer->send({{key}, "v"}));
  writer->stop();
  CHECK(writer->read_to_end().error().kind == kafka::Error::Kind::closed);
  Instance reader(options);
  REQUIRE(reader->read_to_end());
  CHECK(reader.seen().size() == 22);
}

TEST_CASE("a new writer fences the previous one and knows its records") {
  const TopicLogOptions options{.topic = "fenced", .retention = TopicLogOptions::Retention::keep_all};
  Instance first(options), second(options);
  FencedWriter earlier = first->fence("writer").value();
  REQUIRE(earlier.write(one("a")));
  FencedWriter later = second->fence("writer").value();
  CHECK(second.seen() == "a+");
  CHECK(earlier.write(one("b")).error().kind == kafka::Error::Kind::fenced);
  REQUIRE(later.write(one("c")));
  REQUIRE(first->read_to_end());
  CHECK(first.seen() == "a+c+");
}

TEST_CASE("a topic with the wrong policy or partition count is refused") {
  REQUIRE(Instance({.topic = "two", .needs_total_order = false, .partitions = 2})->create());
  CHECK(Instance({.topic = "two"})->read_to_end().error().text.contains("exactly one"));
  Instance keeping({.topic = "two", .retention = TopicLogOptions::Retention::keep_all, .needs_total_order = false});
  CHECK(keeping->write(one("a")).error().text.contains("set cleanup.policy=delete"));
}

TEST_CASE("a topic that was replaced is not written as if it were the old one") {
  Instance old({.topic = "replaced"});
  for (const char* key : {"a", "b", "c"}) REQUIRE(old->write(one(key)));
  kafka::Admin admin = kafka::Admin::open(node_config()).value();
  REQUIRE(admin.delete_topic("replaced"));
  const auto deadline = std::chrono::steady_clock::now() + 100s;
  while (admin.describe_topic("replaced")) REQUIRE(std::chrono::steady_clock::now() < deadline);
  REQUIRE(Instance({.topic = "replaced"})->create());
  CHECK(old->fence("replacing").error().text.contains("was replaced"));
}

template <class Condition>
void wait_until(Condition condition) {
  const auto deadline = std::chrono::steady_clock::now() + 100s;
  while (!condition()) {
    REQUIRE(std::chrono::steady_clock::now() < deadline);
    std::this_thread::sleep_for(5ms);
  }
}

TEST_CASE("a reader reports a deleted topic, and applies nothing from a longer successor") {
  Instance old({.topic = "succeeded"});
  REQUIRE(old->write(one("a")));
  REQUIRE(old->health());
  REQUIRE(kafka::Admin::open(node_config())->delete_topic("succeeded"));
  wait_until([&] { return !old->health(); });
  CHECK(old->health().error().text.contains("was deleted"));
  CHECK(old->ready());
  CHECK(old->read_to_end().error().text.contains("was deleted"));
  Instance successor({.topic = "succeeded"});
  REQUIRE(successor->write(std::array<LogRecord, 3>{{{"x", "v"}, {"y", "v"}, {"z", "v"}}}));
  wait_until([&] { return !old->ready(); });
  CHECK(old->ready().error().text.contains("was replaced"));
  CHECK(old.seen() == "a+");
}

TEST_CASE("a write returns although its caller holds the only thread of the pool") {
  const kafka::Runtime runtime = kafka::Runtime::open({.active_threads = 1, .max_threads = 1}).value();
  Instance log({.topic = "one-thread", .runtime = runtime});
  REQUIRE(log->write(one("a")));
  std::promise<bool> written;
  std::future<bool> result = written.get_future();
  const kafka::Task task = runtime.create_task([&] {
    written.set_value(log->write(one("b")).has_value());
    return kafka::Task::until_woken;
  });
  task.wake();
  CHECK(result.get());
  CHECK(log.seen() == "a+b+");
}

TEST_CASE("added partitions are read, unless the log needs a total order") {
  Instance spread({.topic = "grown", .needs_total_order = false, .partitions = 1});
  Instance ordered({.topic = "grown"});
  REQUIRE(spread->write(one("a")));
  REQUIRE(ordered->read_to_end());
  REQUIRE(kafka::Admin::open(node_config())->add_partitions("grown", 2));
  REQUIRE(kafka::Producer::open(node_config())->deliver({.topic = "grown", .key = "b", .value = "v", .partition = 1}));
  CHECK(ordered->fence("growing").error().text.contains("exactly one"));
  REQUIRE(spread->fence("growing"));
  REQUIRE(spread->read_to_end());
  CHECK(spread.seen() == "a+b+");
}

}  // namespace
}  // namespace highwater::services
