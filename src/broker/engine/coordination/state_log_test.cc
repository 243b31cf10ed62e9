// What a machine writes reaches the disk before its answers leave, and a loader finds it there.
#include "broker/engine/coordination/state_log.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "broker/engine/coordination/state_loader.h"
#include "broker/engine/replication/partition/partition.h"
#include "broker/engine/test_node/test_rig.h"
#include "common/io/sim/disk.h"

namespace highwater::engine {
namespace {

using api::ErrorCode;
using coordination::StateRecord;

StateRecord record(const std::string& key, const std::string& value) {
  return {{key.begin(), key.end()}, std::vector<std::uint8_t>{value.begin(), value.end()}};
}
StateRecord tombstone(const std::string& key) { return {{key.begin(), key.end()}, std::nullopt}; }

// Remembers what is replayed into it.
class Listing final : public coordination::Machine {
 public:
  void replay(const coordination::StoredRecord& stored) override {
    const std::string value = stored.value.has_value() ? std::string(as_text(*stored.value)) : "-";
    replayed.push_back(std::string(as_text(stored.key)) + "=" + value);
  }
  void replay_marker(ProducerId producer, coordination::TransactionEnd end) override {
    replayed.push_back(std::to_string(producer) + (end == coordination::TransactionEnd::committed ? "+" : "-"));
  }
  void on_loaded(const metadata::ImageHandle&, coordination::Now) override {}
  void on_image(const metadata::ImageHandle&, coordination::Now) override {}
  void tick(coordination::Now) override {}
  Instant next_deadline() const override { return Instant::never(); }
  std::vector<StateRecord> take_records() override { return {}; }

  std::vector<std::string> replayed;
};

struct FailureNoted final : StateLog::Owner {
  void on_append_failed(ErrorCode error) override { errors.push_back(error); }
  std::vector<ErrorCode> errors;
};

// A log on the first partition, and answers that a test can wait for.
struct Bench {
  explicit Bench(TestNode& on)
      : node(on),
        partition(*on.host_of(0).find(test_partition())),
        deadlines(on.reactor()),
        log({on.reactor(), on.host_of(0), deadlines, owner}, partition, {}) {}

  io::Future<ErrorCode> add(std::vector<StateRecord> records) {
    auto [promise, future] = node.reactor().make_future<ErrorCode>();
    std::vector<Release> releases;
    releases.push_back([waiting = std::move(promise)](ErrorCode error) mutable { waiting.complete(error); });
    log.add(std::move(records), std::move(releases));
    return std::move(future);
  }

  TestNode& node;
  Partition& partition;
  Deadlines deadlines;
  FailureNoted owner;
  StateLog log;
};

io::Task<std::vector<std::string>> load(TestNode& node) {
  Partition& partition = *node.host_of(0).find(test_partition());
  Listing machine;
  const LoadRange range{test_partition(), partition.store().start(), partition.store().end()};
  const auto report = co_await load_state(node.cores(), 0, node.host_of(0), range, machine);
  CHECK(report.has_value());
  co_return machine.replayed;
}

}  // namespace

TEST_CASE("an answer leaves when all that was written before it is durable") {
  Rig rig;
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await node.start(1, 0);
    Bench bench(node);
    auto written = bench.add({record("a", "1"), record("b", "2")});
    auto question = bench.add({});
    CHECK_FALSE(written.is_ready());
    CHECK_FALSE(question.is_ready());
    CHECK(co_await std::move(question) == ErrorCode::none);
    CHECK(bench.partition.store().durable_end() == 2);
    CHECK(co_await std::move(written) == ErrorCode::none);
    // Nothing is under way: an answer need not wait.
    CHECK(bench.add({}).is_ready());
  });
}

TEST_CASE("what a turn writes is one batch, whole after a crash") {
  Rig rig;
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await node.start(1, 0);
    Bench bench(node);
    auto first = bench.add({record("a", "1")});
    auto second = bench.add({record("a", "2"), tombstone("b")});
    CHECK(co_await std::move(second) == ErrorCode::none);
    CHECK(first.is_ready());
    CHECK(node.host_of(0).counters().store.appended_batches == 1);
  });
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await node.start(1, 1);
    const std::vector<std::string> replayed = co_await load(node);
    CHECK(replayed == std::vector<std::string>{"a=1", "a=2", "b=-"});
  });
}

TEST_CASE("more than a batch or a segment may hold is cut between records") {
  configs::TopicSettings settings;
  SUBCASE("a batch") { settings.max_message_bytes = 200; }
  SUBCASE("a segment") { settings.segment_bytes = 200; }
  Rig rig(1, settings);
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await node.start(1, 0);
    Bench bench(node);
    std::vector<StateRecord> many;
    for (int i = 0; i < 20; ++i) many.push_back(record("key" + std::to_string(i), "some value"));
    CHECK(co_await bench.add(std::move(many)) == ErrorCode::none);
    const std::vector<std::string> replayed = co_await load(node);
    CHECK(replayed.size() == 20);
    CHECK(node.host_of(0).counters().store.appended_batches > 1);
  });
}

TEST_CASE("a record that no batch can hold fails the log for good") {
  configs::TopicSettings settings;
  settings.max_message_bytes = 200;
  Rig rig(1, settings);
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await node.start(1, 0);
    Bench bench(node);
    CHECK(bench.log.can_store(record("a", std::string(100, 'x'))));
    CHECK_FALSE(bench.log.can_store(record("a", std::string(500, 'x'))));
    const StateLog zipped({node.reactor(), node.host_of(0), bench.deadlines, bench.owner}, bench.partition,
                          {.codec = records::Codec::gzip});
    CHECK(zipped.can_store(record("a", std::string(500, 'x'))));
    auto too_large = bench.add({record("a", std::string(500, 'x'))});
    CHECK(co_await std::move(too_large) == ErrorCode::message_too_large);
    co_await pause(node, Duration::from_ms(1));
    CHECK(bench.owner.errors == std::vector<ErrorCode>{ErrorCode::message_too_large});
    auto later = bench.add({});
    CHECK(co_await std::move(later) == ErrorCode::message_too_large);
  });
}

TEST_CASE("an answer waits for a slow disk only so long, and the log goes on") {
  Rig rig;
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await node.start(1, 0);
    Bench bench(node);
    disk_of(node).conditions().sync_min = Duration::from_seconds(7);
    disk_of(node).conditions().sync_max = Duration::from_seconds(7);
    const Instant asked = node.reactor().now();
    auto slow = bench.add({record("a", "1")});
    CHECK(co_await std::move(slow) == ErrorCode::request_timed_out);
    CHECK(node.reactor().now() - asked >= Duration::from_seconds(5));
    CHECK(node.reactor().now() - asked < Duration::from_seconds(6));
    auto next = bench.add({});
    CHECK(co_await std::move(next) == ErrorCode::none);
    CHECK(bench.partition.store().durable_end() == 1);
  });
}

TEST_CASE("a loader does not wait for what a full disk takes back") {
  Rig rig;
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await node.start(1, 0);
    Bench bench(node);
    auto kept = bench.add({record("a", "1")});
    CHECK(co_await std::move(kept) == ErrorCode::none);
    disk_of(node).conditions().capacity = disk_of(node).used();
    auto lost = bench.add({record("b", std::string(10'000, 'x'))});
    while (bench.partition.store().end() == 1) co_await pause(node, Duration::from_us(1));
    const std::vector<std::string> replayed = co_await load(node);
    CHECK(replayed == std::vector<std::string>{"a=1"});
    CHECK(co_await std::move(lost) != ErrorCode::none);
  });
}

TEST_CASE("a log that goes away refuses whoever waits") {
  Rig rig;
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await node.start(1, 0);
    std::optional<Bench> bench(std::in_place, node);
    auto waiting = bench->add({record("a", "1")});
    bench.reset();
    CHECK(co_await std::move(waiting) == ErrorCode::not_coordinator);
  });
}

}  // namespace highwater::engine
