// Many logs on a slow disk, whose scheduler sends some writes to the journal and others to their segments.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/engine/log/storage/disk/disk_queue.h"
#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

constexpr std::int32_t busy_logs = 8;
constexpr std::uint64_t scaled_large_bytes = 4096;

// Several lives of one node.
class BacklogRig {
 public:
  explicit BacklogRig(std::uint64_t seed, std::int32_t segment_bytes = 1 << 30) : rig(seed), random_(seed) {
    settings_.segment_bytes = segment_bytes;
    disk().sync_min = Duration::from_ms(10);
    disk().sync_max = Duration::from_ms(20);
  }

  io::sim::DiskConditions& disk() { return rig.machine.disk().conditions(); }
  void run_ms(std::int64_t ms) { rig.world.run_for(Duration::from_ms(ms)); }

  // Checks that every acknowledged record is there, and then writes from `writers` clients for each of `logs` logs.
  void start(std::uint32_t cores, std::int32_t logs = busy_logs, int writers = 4) {
    is_writing = true;
    is_checked_ = false;
    rig.machine.start({.name = "node", .cores = cores}, [&](io::sim::Process& started) {
      std::vector<io::Reactor*> reactors;
      for (std::uint32_t core = 0; core < cores; ++core) reactors.push_back(&started.reactor(core));
      auto program = std::make_unique<RigProgram>(reactors, settings_);
      node = &program->node;
      const auto shared = std::make_shared<SharedScheduler>(scaled_large_bytes);
      for (std::uint32_t core = 0; core < cores; ++core)
        node->host(core).disk_activity(0).queue = std::make_shared<DiskQueue>(*reactors[core], shared);
      node->tasks.spawn(check_and_write(logs, writers));
      return program;
    });
    for (int i = 0; i < 1000 && !is_checked_; ++i) run_ms(20);
    REQUIRE(is_checked_);
  }

  void cut_power() {
    rig.machine.power_cut();
    rig.machine.boot();
  }
  // No writer waits for ever.
  void end_writing() {
    is_writing = false;
    for (int i = 0; i < 500 && node->tasks.size() != 0; ++i) run_ms(100);
    REQUIRE(node->tasks.size() == 0);
  }
  std::uint64_t group_syncs() {
    std::uint64_t sum = 0;
    for (CoreIndex core = 0; core < node->cores().count(); ++core) sum += node->host(core).counters().store.group_syncs;
    return sum;
  }

  Rig rig;
  TestNode* node = nullptr;
  bool is_writing = false;
  std::uint64_t refused = 0;

 private:
  io::Task<void> check_and_write(std::int32_t logs, int writers) {
    const Epoch epoch = next_epoch_++;
    co_await node->start(busy_logs, epoch);
    for (std::int32_t index = 0; index < busy_logs; ++index) co_await check(index);
    is_checked_ = true;
    for (int i = 0; i < logs * writers; ++i) node->tasks.spawn(write(i % logs));
  }

  io::Task<void> check(std::int32_t index) {
    std::vector<std::string> values;
    for (;;) {
      const auto read = co_await node->read(static_cast<Offset>(values.size()), index);
      REQUIRE(read.error == ErrorCode::none);
      if (read.records.empty()) break;
      for (std::string& value : values_in(read)) values.push_back(std::move(value));
    }
    std::size_t lost = 0;
    for (const auto& [offset, value] : acknowledged_[index]) {
      const auto at = static_cast<std::size_t>(offset);
      if (at >= values.size() || values[at] != value) ++lost;
    }
    REQUIRE(lost == 0);
  }

  // Logs differ in the size of their records.
  io::Task<void> write(std::int32_t index) {
    while (is_writing) {
      const std::string value = fmt::format("{:{}}", random_.next(), random_.between(100, 600 + (index * 400)));
      const auto outcome = co_await node->append(one_record(value), Acks::all, index);
      const bool is_acknowledged = outcome.error == ErrorCode::none;
      if (is_acknowledged) acknowledged_[index][outcome.base_offset] = value;
      if (!is_acknowledged) ++refused;
      const Duration rest = Duration::from_us(random_.between(0, is_acknowledged ? 4000 : 100'000));
      co_await pause(*node, rest);
    }
  }

  Random random_;
  configs::TopicSettings settings_;
  Epoch next_epoch_ = 0;
  bool is_checked_ = false;
  std::map<std::int32_t, std::map<Offset, std::string>> acknowledged_;
};

TEST_CASE("backlog: nothing acknowledged is lost in a power cut, through groups, the journal, rolls and clean stops") {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    CAPTURE(seed);
    BacklogRig test(seed, seed % 2 == 0 ? 60'000 : 1 << 30);
    for (std::uint64_t life = 0; life < 3; ++life) {
      test.start(static_cast<std::uint32_t>(1 + ((seed + life) % 3)));
      test.run_ms(static_cast<std::int64_t>(700 + (seed * 7)));
      CHECK(test.group_syncs() > 0);
      CHECK(test.refused == 0);
      if (life == 1 && seed % 4 == 1) {
        test.is_writing = false;
        test.node->tasks.spawn(test.node->stop());
        test.end_writing();
        test.refused = 0;
      }
      test.cut_power();
    }
    test.start(1, 0);
  }
}

TEST_CASE("backlog: a full disk takes back only what was not acknowledged, and the rounds go on afterwards") {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    BacklogRig test(seed);
    test.start(static_cast<std::uint32_t>(1 + (seed % 2)));
    test.run_ms(500);
    test.disk().full_under = "/data";
    test.run_ms(150);
    test.disk().full_under.clear();
    CHECK(test.refused > 0);
    const std::uint64_t group_syncs = test.group_syncs();
    test.run_ms(500);
    CHECK(test.group_syncs() > group_syncs);
    test.cut_power();
    test.start(1, 0);
  }
}

TEST_CASE("backlog: a failed sync in a group acknowledges nothing of its log, and no log waits for ever") {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    BacklogRig test(seed);
    test.start(static_cast<std::uint32_t>(1 + (seed % 2)));
    test.run_ms(500);
    REQUIRE(test.group_syncs() > 0);
    test.disk().sync_error_ppm = 300'000;
    test.run_ms(300);
    test.disk().sync_error_ppm = 0;
    test.end_writing();
    CHECK(test.refused > 0);
    test.cut_power();
    test.start(1, 0);
  }
}

TEST_CASE("backlog: neither one busy log nor a fast disk makes a write wait for a round") {
  BacklogRig test(1);
  SUBCASE("one log") { test.start(1, 1, 32); }
  SUBCASE("a fast disk") {
    test.disk().sync_min = test.disk().sync_max = Duration::from_us(300);
    test.start(1);
  }
  test.run_ms(250);
  CHECK_FALSE(test.node->host().disk_activity(0).queue->has_backlog());
  CHECK(test.group_syncs() == 0);
}

}  // namespace
}  // namespace highwater::engine
