// Logs whose newest batches are durable only in the journal, through power cuts, changes of the logs, and damage.
#include "broker/engine/log/dirs/journal_replay.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "broker/engine/log/dirs/folder_evidence.h"
#include "broker/engine/log/journal/journal_format.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

using Values = std::vector<std::string>;

constexpr const char* journal_file = "/data/run-highwater-journal-replay/0-0.journal";

std::string segment_of(int index) { return "/data/topic-" + std::to_string(index) + "/00000000000000000000.log"; }

io::Task<void> append_value(TestNode& node, int index, std::string value) {
  const auto outcome = co_await node.append(one_record(value), Acks::all, index);
  REQUIRE(outcome.error == ErrorCode::none);
}

io::Task<Values> stored_values(TestNode& node, int index) {
  Values values;
  for (;;) {
    const auto read = co_await node.read(static_cast<Offset>(values.size()), index);
    REQUIRE(read.error == ErrorCode::none);
    if (read.records.empty()) co_return values;
    for (std::string& value : values_in(read)) values.push_back(std::move(value));
  }
}

// Each of two logs has two synced records, and then three in the journal, in blocks of one page that alternate.
io::Task<void> fill_journal(TestNode& node) {
  co_await node.start(2, 0);
  for (const int index : {0, 1}) co_await append_value(node, index, std::string(200'000, 'a'));
  for (const int index : {0, 1}) co_await append_value(node, index, "b");  // creates the journal
  co_await pause(node, Duration::from_ms(100));
  for (const char* value : {"c", "d", "e"})
    for (const int index : {0, 1}) co_await append_value(node, index, value);
}

io::Task<void> expect_all(TestNode& node) {
  co_await node.start(2, 1);
  for (const int index : {0, 1}) {
    const Values values = co_await stored_values(node, index);
    CHECK(values == Values{std::string(200'000, 'a'), "b", "c", "d", "e"});
  }
}

// What a power cut leaves at worst.
void lose_journaled_bytes(Rig& rig) {
  for (const int index : {0, 1}) {
    const std::string content = *rig.machine.disk().content(segment_of(index));
    REQUIRE(
        rig.machine.disk().put(segment_of(index), content.substr(0, content.size() - (3 * one_record("c").size()))));
  }
}

bool is_suspect(TestNode& node, int index) {
  const HostedPartition* hosted = node.host_of(index).hosted().find(test_partition(index));
  return hosted->is_suspect();
}

TEST_CASE("journal: the recovery point stays behind until the segment is synced, and a clean stop leaves no journal") {
  Rig rig;
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await fill_journal(node);
    const LogStore& store = node.host().find(test_partition())->store();
    CHECK(store.durable_end() == 5);
    CHECK(node.host().positions().front().recovery_point == 2);
    co_await wait_until_synced(node);
    CHECK(node.host().positions().front().recovery_point == 5);
    co_await append_value(node, 0, "f");
    CHECK(disk_of(node).list("/data/.kafka_cleanshutdown").has_value());
    co_await node.stop();
    CHECK_FALSE(disk_of(node).list("/data/run-highwater-journal-replay").has_value());
    CHECK(disk_of(node).content("/data/.kafka_cleanshutdown").has_value());
  });
}

TEST_CASE("journal: a replay restores the segments, also when it is interrupted and with another number of cores") {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    Rig rig(seed);
    rig.run(fill_journal, 1 + (seed % 3));
    rig.machine.power_cut();
    rig.machine.boot();
    if (seed % 2 == 0) {
      rig.start(expect_all, 2);
      rig.world.run_for(Duration::from_us(static_cast<std::int64_t>(seed) * 400));
      rig.machine.power_cut();
      rig.machine.boot();
    }
    rig.run(expect_all);
  }
}

io::Task<bool> looks_closed(TestNode& node) {
  recovery::FolderEvidence evidence{.is_moved = true, .is_copied = true};
  const AcceptedNotes accepted{test_directory_id, other_directory_id};
  const auto read = co_await read_last_run(node.reactor(), "/data/topic-0", accepted, evidence);
  REQUIRE(read.has_value());
  co_return evidence.ends_as_closed;
}

TEST_CASE("journal: a folder that depends on the journal never looks as a clean stop has left it") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Rig rig(seed);
    rig.run([](TestNode& node) -> io::Task<void> {
      co_await fill_journal(node);
      co_await node.stop();
      const bool is_closed = co_await looks_closed(node);
      CHECK(is_closed);
    });
    rig.run([](TestNode& node) -> io::Task<void> {
      co_await node.start(2, 1);
      for (const char* value : {"f", "g"}) co_await append_value(node, 1, value);  // creates the journal
      co_await pause(node, Duration::from_ms(100));
      for (const char* value : {"f", "g"}) co_await append_value(node, 0, value);
      CHECK(node.host().find(test_partition())->store().segments().synced_end() == 6);
    });
    rig.machine.power_cut();
    rig.machine.boot();
    rig.run([](TestNode& node) -> io::Task<void> {
      const bool is_closed = co_await looks_closed(node);
      CHECK_FALSE(is_closed);
    });
  }
}

TEST_CASE("a replica is lost with its directory, although the controller never knew which one that was") {
  Rig rig;
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await node.start(0, 0);
    co_await node.directories().end_start(30);
    node.host().assign(test_assignment(test_partition(), other_directory_id), {});
    co_await node.host().settled();
    co_await append_value(node, 0, "a");
  });
  REQUIRE(rig.machine.disk().rename("/other", "/away").has_value());
  rig.run([](TestNode& node) -> io::Task<void> {
    node.directories().set_offline(1);
    co_await node.open_directories();
    co_await node.directories().end_start(40);
  });
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await node.open_directories();
    node.host().assign(test_assignment(test_partition(), Uuid{}), {});
    co_await node.host().settled();
    CHECK(is_suspect(node, 0));
  });
}

TEST_CASE("a start that is interrupted after its registration leaves no older copy") {
  Rig rig;
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await fill_journal(node);
    co_await node.directories().end_start(30);
  });
  rig.run([](TestNode& node) { return node.open_directories(); });
  rig.machine.power_cut();
  rig.machine.boot();
  rig.run([](TestNode& node) -> io::Task<void> {
    const PreviousRegistration previous{40, {test_directory_id}, true};
    const auto found = co_await node.directories().open(previous);
    REQUIRE(found.value().size() == 2);
    CHECK(found->front().ends == recovery::Ends::known);
  });
}

TEST_CASE("journal: small and large writes alternate through many generations and power cuts") {
  static int acknowledged = 0;
  static const auto value_at = [](int i) { return std::to_string(i) + std::string(i % 17 == 0 ? 140'000 : 9000, '.'); };
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    acknowledged = 0;
    Rig rig(seed);
    for (int life = 0; life < 4; ++life) {
      rig.start([](TestNode& node) -> io::Task<void> {
        co_await node.start(1, acknowledged);
        const Values values = co_await stored_values(node, 0);
        REQUIRE(static_cast<int>(values.size()) >= acknowledged);
        for (acknowledged = 0; const std::string& value : values) REQUIRE((value == value_at(acknowledged++)));
        for (;; ++acknowledged) co_await append_value(node, 0, value_at(acknowledged));
      });
      const auto has_advanced = [goal = acknowledged + 30] { return acknowledged >= goal; };
      while (!has_advanced()) rig.world.run_for(Duration::from_us(700));
      rig.machine.power_cut();
      rig.machine.boot();
    }
  }
}

TEST_CASE("journal: a replay finds a folder that was moved to another log directory after the crash") {
  Rig rig;
  rig.run(fill_journal);
  lose_journaled_bytes(rig);
  REQUIRE(rig.machine.disk().rename("/data/topic-0", "/other/topic-0").has_value());
  rig.run(expect_all);
}

TEST_CASE("journal: a folder that was saved from a crashed directory without its journal is suspect") {
  Rig rig;
  rig.run(fill_journal);
  io::sim::Disk& disk = rig.machine.disk();
  REQUIRE(disk.rename("/data/topic-0", "/other/topic-0").has_value());
  REQUIRE(disk.put("/other/highwater-replicas", "broker.epoch 1\n"));
  REQUIRE(disk.erase("/data"));
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await node.open_directories();
    node.host().assign(test_assignment(test_partition(), Uuid::from_halves(7, 7)), {});
    co_await node.host().settled();
    CHECK(is_suspect(node, 0));
  });
}

TEST_CASE("the list of replicas names a new log before it takes records, whenever the power is cut") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Rig rig(seed);
    rig.run([](TestNode& node) -> io::Task<void> {
      co_await node.open_directories();
      co_await node.directories().end_start(7);
      node.host().assign(test_assignment(test_partition()), {});
      co_await node.host().settled();
      co_await append_value(node, 0, "synced without the journal");
    });
    rig.machine.power_cut();
    rig.machine.boot();
    REQUIRE(rig.machine.disk().erase("/data/topic-0"));
    rig.run([](TestNode& node) -> io::Task<void> {
      co_await node.start(1, 1);
      CHECK(is_suspect(node, 0));
    });
  }
}

TEST_CASE("journal: a segment that recovery has emptied stays so under later entries") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Rig rig(seed);
    rig.run([](TestNode& node) -> io::Task<void> { co_await node.start(2, 0); });
    REQUIRE(rig.machine.disk().put(segment_of(0), std::string(40, 'x')));
    rig.run([](TestNode& node) -> io::Task<void> {
      co_await node.start(2, 1);
      co_await append_value(node, 1, "creates the journal");
      co_await pause(node, Duration::from_ms(100));
      co_await append_value(node, 0, "a");
    });
    rig.machine.power_cut();
    rig.machine.boot();
    rig.run([](TestNode& node) -> io::Task<void> {
      co_await node.start(2, 2);
      const Values values = co_await stored_values(node, 0);
      CHECK(values == Values{"a"});
    });
  }
}

TEST_CASE("journal: truncated records do not return, also if the node stops meanwhile") {
  static bool stops = false;
  SUBCASE("running") { stops = false; }
  SUBCASE("stopping") { stops = true; }
  Rig rig;
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await fill_journal(node);
    Assignment assignment = test_assignment(test_partition());
    assignment.leader = 2;
    assignment.leader_epoch = 1;
    assignment.replicas = {test_node_id, 2};
    node.host().assign(std::move(assignment), {});
    auto truncated = node.cores().call<ErrorCode>(
        0, 0, [&node](Reply<ErrorCode> reply) { node.host().truncate(test_partition(), 3, std::move(reply)); });
    while (node.host().find(test_partition())->kept_end() > 3) co_await pause(node, Duration::from_us(10));
    if (stops) co_await node.host().stop();
    const ErrorCode error = co_await std::move(truncated);
    CHECK(error == ErrorCode::none);
  });
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await node.start(2, 2);
    const Values values = co_await stored_values(node, 0);
    CHECK(values.size() == 3);
  });
}

TEST_CASE("journal: a record that a full disk has refused does not return, whenever the power is cut") {
  static bool has_begun = false;
  static Values expected;  // once the answer to "refused" has come
  int revived = 0;
  int refused = 0;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    has_begun = false;
    expected.clear();
    Rig rig(seed);
    rig.start(
        [](TestNode& node) -> io::Task<void> {
          co_await fill_journal(node);
          disk_of(node).conditions().full_under = "/data";
          has_begun = true;
          const auto outcome = co_await node.append(one_record("refused"), Acks::all, 1);
          REQUIRE(outcome.error == ErrorCode::kafka_storage_error);
          expected = {"e"};
          co_await pause(node, Duration::from_ms(3));
          disk_of(node).conditions().full_under.clear();
          co_await append_value(node, 1, "f");
          expected = {"e", "f"};
        },
        1 + (seed % 3));
    const auto is_waiting = [] { return !has_begun; };
    while (is_waiting()) rig.world.run_for(Duration::from_us(50));
    rig.world.run_for(Duration::from_us(static_cast<std::int64_t>(seed) * 100));
    seed % 4 == 0 ? rig.machine.kill(*rig.process) : rig.machine.power_cut();
    if (seed % 4 != 0) rig.machine.boot();
    rig.machine.disk().conditions().full_under.clear();
    static Values found;
    rig.run([](TestNode& node) -> io::Task<void> {
      co_await node.start(2, 1);
      REQUIRE_FALSE(is_suspect(node, 1));
      found = co_await stored_values(node, 1);
    });
    REQUIRE(found.size() >= 5);
    const Values last(found.begin() + 4, found.end());
    // A record without an answer may be there or not.
    const Values with_unanswered = expected.empty() ? Values{"e", "refused"} : Values{"e", "f"};
    CHECK((last == with_unanswered || last == (expected.empty() ? Values{"e"} : expected)));
    revived += last.back() == "refused" ? 1 : 0;
    refused += expected.empty() ? 0 : 1;
  }
  CHECK(revived > 0);
  CHECK(refused > 0);
}

TEST_CASE("journal: the records of a removed replica do not return when it is assigned again") {
  Rig rig;
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await fill_journal(node);
    node.host().remove(test_partition());
    co_await node.host().settled();
    node.host().assign(test_assignment(test_partition()), {});
    co_await node.host().settled();
  });
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await node.start(2, 1);
    const Values values = co_await stored_values(node, 0);
    CHECK(values.empty());
  });
}

TEST_CASE("journal: a damaged entry keeps only its own log closed, and only if the segment lacks the bytes") {
  const auto damage = [](Rig& rig) {
    rig.run(fill_journal);
    // The first log writes "d" before the second one does.
    io::sim::Disk& disk = rig.machine.disk();
    const std::string segment = *disk.content(segment_of(0));
    const std::size_t bytes = one_record("d").size();
    const std::size_t position = disk.content(journal_file)->find(segment.substr(segment.size() - (2 * bytes), bytes));
    REQUIRE(position != std::string::npos);
    REQUIRE(disk.break_block(journal_file, position));
  };
  Rig killed;
  damage(killed);
  killed.run(expect_all);

  Rig rig;
  damage(rig);
  lose_journaled_bytes(rig);
  rig.run([](TestNode& node) -> io::Task<void> {
    const Logger logger(silent_log_sink(), "test");
    const auto report = co_await replay_journal(node.reactor(), logger, "/data", OnLoss::keep_journal);
    REQUIRE(report.has_value());
    REQUIRE(report->losses.size() == 1);
    CHECK(report->losses.front().folder == "/data/topic-0");
    CHECK(disk_of(node).list("/data/run-highwater-journal-replay").has_value());
  });
  for (int start = 0; start < 2; ++start) {
    rig.run([](TestNode& node) -> io::Task<void> {
      co_await node.start(2, 1);
      CHECK(is_suspect(node, 0));
      CHECK(disk_of(node).content(segment_of(0))->size() == disk_of(node).content(segment_of(1))->size());
      const Values values = co_await stored_values(node, 1);
      CHECK(values.size() == 5);
    });
  }
}

TEST_CASE("journal: without one of its files, or all, every log of the directory is suspect") {
  Rig rig;
  rig.run(fill_journal);
  SUBCASE("one") { REQUIRE(rig.machine.disk().erase(journal_file)); }
  SUBCASE("those of a core") {
    REQUIRE(rig.machine.disk().erase(journal_file));
    REQUIRE(rig.machine.disk().erase("/data/run-highwater-journal-replay/0-1.journal"));
    REQUIRE(rig.machine.disk().erase("/data/.kafka_cleanshutdown"));
  }
  SUBCASE("all but the end file") {
    REQUIRE(rig.machine.disk().erase("/data/run-highwater-journal-replay"));
    REQUIRE(rig.machine.disk().erase("/data/.kafka_cleanshutdown"));
  }
  SUBCASE("all") { REQUIRE(rig.machine.disk().erase("/data/run-highwater-journal-replay")); }
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await node.start(2, 1);
    CHECK(is_suspect(node, 0));
    CHECK(is_suspect(node, 1));
  });
}

TEST_CASE("journal: a replay leaves what another program has written, and distrusts its clean-shutdown marker") {
  Rig rig;
  rig.run(fill_journal);
  lose_journaled_bytes(rig);
  io::sim::Disk& disk = rig.machine.disk();
  records::BatchOptions options;
  options.base_offset = 2;
  options.leader_epoch = 0;
  const std::string foreign =
      *disk.content(segment_of(0)) + std::string(as_text(test_batch({"another value"}, 1000, options).view()));
  REQUIRE(disk.put(segment_of(0), foreign));
  REQUIRE(disk.erase("/data/.kafka_cleanshutdown"));
  REQUIRE(disk.put("/data/.kafka_cleanshutdown", clean_shutdown_text(7)));
  rig.run([](TestNode& node) -> io::Task<void> {
    co_await node.start(2, 1);
    CHECK_FALSE(node.directories().previous_broker_epoch().has_value());
    CHECK(is_suspect(node, 0));
    const Values values = co_await stored_values(node, 1);
    CHECK(values.size() == 5);
  });
  CHECK(disk.content(segment_of(0)) == foreign);
  CHECK(disk.content("/data/0-0.journal.damaged").has_value());
}

}  // namespace
}  // namespace highwater::engine
