// The journal's files outlive a run as spare files, whose old blocks must never be replayed.
#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "broker/engine/log/journal/journal_format.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

constexpr const char* spare_file = "/data/highwater-journal-spare-0-0.bin";
constexpr const char* live_file = "/data/run-highwater-journal-replay/0-0.journal";
constexpr int old_records = 12;

io::Task<void> put_value(TestNode& node, std::string value) {
  const auto outcome = co_await node.append(one_record(value), Acks::all);
  REQUIRE(outcome.error == ErrorCode::none);
}

// The first two records are synced in the segment.
io::Task<void> start_with_journal(TestNode& node) {
  co_await node.start(1, 0);
  for (const char* value : {"a", "b"}) co_await put_value(node, value);
  co_await pause(node, Duration::from_ms(100));
}

io::Task<void> write_old_records(TestNode& node) {
  co_await start_with_journal(node);
  for (int i = 0; i < old_records; ++i) co_await put_value(node, "old");
}

io::Task<void> write_old_records_and_stop(TestNode& node) {
  co_await write_old_records(node);
  co_await node.stop();
}

io::Task<std::vector<std::string>> start_and_read(TestNode& node) {
  co_await node.start(1, 1);
  CHECK_FALSE(node.host().hosted().find(test_partition())->is_suspect());
  std::vector<std::string> values;
  for (;;) {
    const auto read = co_await node.read(static_cast<Offset>(values.size()));
    REQUIRE(read.error == ErrorCode::none);
    if (read.records.empty()) co_return values;
    for (std::string& value : values_in(read)) values.push_back(std::move(value));
  }
}

TEST_CASE("spare files: the next run writes into the journal's old files, and adds no zeros") {
  Rig rig;
  SUBCASE("after a clean stop") { rig.run(write_old_records_and_stop); }
  SUBCASE("after a crash") { rig.run(write_old_records); }
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await node.open_directories();
    CHECK(disk_of(node).content(spare_file).value_or("").size() > old_records * journal_page_bytes);
  });
  const std::string before = rig.machine.disk().content(spare_file).value_or("");
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await start_with_journal(node);
    co_await put_value(node, "new");
  });
  CHECK_FALSE(rig.machine.disk().content(spare_file).has_value());
  const std::string after = rig.machine.disk().content(live_file).value_or("");
  CHECK(after.contains("new"));
  const std::size_t untouched = journal_header_bytes + (3 * journal_page_bytes);
  CHECK((after.substr(untouched) == before.substr(untouched)));
}

// As if another program had run in between, and had given the partition another history.
TEST_CASE("spare files: their old blocks are never replayed, wherever the power goes during their reuse") {
  Rig donor;
  donor.run(write_old_records_and_stop);
  const std::string old_blocks = donor.machine.disk().content(spare_file).value_or("");
  REQUIRE(old_blocks.contains("old"));
  std::size_t cuts_during_creation = 0;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    Rig rig(seed + 1);
    rig.run([](TestNode& node) -> io::Task<void> {
      co_await start_with_journal(node);
      co_await node.stop();
    });
    REQUIRE(rig.machine.disk().put(spare_file, old_blocks));
    TestNode& writer = rig.start([](TestNode& node) -> io::Task<void> {
      co_await node.start(1, 0);
      for (;;) co_await put_value(node, "new");
    });
    while (!rig.machine.disk().list("/data/run-highwater-journal-replay").has_value())
      rig.world.run_for(Duration::from_us(200));
    rig.world.run_for(Duration::from_us(static_cast<std::int64_t>(seed) * 400));
    const Offset durable = writer.host().find(test_partition())->store().durable_end();
    if (!rig.machine.disk().list("/data/.kafka_cleanshutdown").has_value()) ++cuts_during_creation;
    rig.machine.power_cut();
    rig.machine.boot();
    REQUIRE(rig.machine.disk().put("/durable", std::to_string(durable)));
    rig.run([](TestNode& node) -> io::Task<void> {
      const auto values = co_await start_and_read(node);
      REQUIRE(values.size() >= std::stoul(disk_of(node).content("/durable").value_or("")));
      for (std::size_t i = 2; i < values.size(); ++i) CHECK(values[i] == "new");
    });
  }
  CHECK(cuts_during_creation > 20);
  CHECK(cuts_during_creation < 90);
}

TEST_CASE("spare files: a power cut during a stop loses nothing") {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    Rig rig(seed);
    rig.start(write_old_records_and_stop);
    while (!rig.machine.disk().list("/data/.kafka_cleanshutdown").has_value()) rig.world.run_for(Duration::from_ms(1));
    while (rig.machine.disk().list("/data/.kafka_cleanshutdown").has_value()) rig.world.run_for(Duration::from_us(100));
    rig.world.run_for(Duration::from_us(static_cast<std::int64_t>(seed) * 200));
    rig.machine.power_cut();
    rig.machine.boot();
    rig.run([](TestNode& node) -> io::Task<void> {
      const auto values = co_await start_and_read(node);
      CHECK(values.size() == 2 + old_records);
    });
  }
}

TEST_CASE("spare files: any content will do, and what exceeds the journal's size is given back") {
  for (const std::size_t bytes : {std::size_t{0}, std::size_t{9000}, std::size_t{1} << 20}) {
    Rig rig;
    REQUIRE(rig.machine.disk().make_directories("/data").has_value());
    REQUIRE(rig.machine.disk().put(spare_file, std::string(bytes, 'x')));
    REQUIRE(rig.machine.disk().put("/data/highwater-journal-spare-3-1.bin", "of a run with four journals"));
    rig.run(write_old_records);
    CHECK(rig.machine.disk().content(live_file).value_or("").size() <= 128 << 10);
    CHECK_FALSE(rig.machine.disk().content("/data/highwater-journal-spare-3-1.bin").has_value());
    rig.machine.power_cut();
    rig.machine.boot();
    rig.run([](TestNode& node) -> io::Task<void> {
      const auto values = co_await start_and_read(node);
      CHECK(values.size() == 2 + old_records);
    });
  }
}

TEST_CASE("spare files: an almost full volume keeps none") {
  Rig rig;
  SUBCASE("at a stop") {
    rig.run([](TestNode& node) -> io::Task<void> {
      co_await write_old_records(node);
      disk_of(node).conditions().capacity = disk_of(node).used() * 11 / 10;
      co_await node.stop();
    });
  }
  SUBCASE("at a start") {
    rig.run(write_old_records_and_stop);
    REQUIRE(rig.machine.disk().content(spare_file).has_value());
    rig.machine.disk().conditions().capacity = rig.machine.disk().used();
    rig.run([](TestNode& node) { return node.open_directories(); });
  }
  CHECK_FALSE(rig.machine.disk().content(spare_file).has_value());
}

}  // namespace
}  // namespace highwater::engine
