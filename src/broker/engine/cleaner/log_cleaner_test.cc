// A node compacts what is due, writes down how far, and lets go of a log that somebody needs for himself.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/test_node/test_rig.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::engine {
namespace {

constexpr int records_written = 80;
constexpr Duration a_while = Duration::from_seconds(3);

configs::TopicSettings compacted() {
  configs::TopicSettings settings;
  settings.segment_bytes = 2000;
  settings.index_interval_bytes = 500;
  settings.cleanup_compact = true;
  settings.cleanup_delete = false;
  settings.file_delete_delay_ms = 0;
  return settings;
}

std::string key_of(Offset offset) { return fmt::format("key-{}", offset % 5); }

Slice keyed(Offset offset) {
  const std::string key = key_of(offset);
  const std::string value = fmt::format("{}{}", offset, std::string(150, '.'));
  records::NewRecord record;
  record.timestamp = 1000;
  record.key = records::Nullable::of(as_bytes(key));
  record.value = records::Nullable::of(as_bytes(value));
  return Slice::copy_of(records::single_record_batch({}, record));
}

LogStore& log_of(TestNode& node) { return node.host().find(test_partition())->store(); }

io::Task<void> append_until(TestNode& node, Offset end) {
  while (log_of(node).end() < end) {
    const AppendOutcome outcome = co_await node.append(keyed(log_of(node).end()));
    REQUIRE(outcome.error == ErrorCode::none);
  }
}

void look_often(TestNode& node) {
  CompactionSettings settings;
  settings.backoff = Duration::from_ms(100);
  node.host().set_compaction(settings);
}

// The newest record of each key, and how many there are in all.
io::Task<std::size_t> check_newest(TestNode& node) {
  const Offset end = log_of(node).end();
  std::size_t count = 0;
  std::map<std::string, Offset> newest;
  for (Offset from = 0; from < end;) {
    const ReadOutcome read = co_await node.read(from);
    REQUIRE(read.error == ErrorCode::none);
    REQUIRE_FALSE(read.records.empty());
    for (const Slice& slice : read.records) {
      records::for_each_batch(slice.view(), [&](const records::RawBatch& batch) {
        records::RecordReader reader(batch.view());
        for (auto record = reader.next(); record.has_value() && record->has_value(); record = reader.next()) {
          ++count;
          newest[std::string(as_text((*record)->key.bytes))] = (*record)->offset;
          REQUIRE(as_text((*record)->key.bytes) == key_of((*record)->offset));
        }
        from = batch.view().last_offset() + 1;
      });
    }
  }
  for (Offset offset = std::max<Offset>(0, end - 5); offset < end; ++offset) CHECK(newest[key_of(offset)] == offset);
  co_return count;
}

std::string checkpoint_of(TestNode& node) {
  return disk_of(node).content("/data/cleaner-offset-checkpoint").value_or("none");
}

// A pass has begun to write the new files of this log.
bool is_compacting(TestNode& node, std::int32_t index) {
  const auto listed = disk_of(node).list(fmt::format("/data/topic-{}", index));
  return listed.has_value() &&
         std::ranges::any_of(*listed, [](const io::DirectoryEntry& entry) { return entry.name.ends_with(".cleaned"); });
}

io::Task<void> fill(TestNode& node, std::int32_t index) {
  for (Offset offset = 0; offset < records_written; ++offset) {
    const AppendOutcome outcome = co_await node.append(keyed(offset), Acks::all, index);
    REQUIRE(outcome.error == ErrorCode::none);
  }
}

io::Task<void> fill_and_wait(TestNode& node) {
  co_await node.start(1, 0);
  look_often(node);
  co_await append_until(node, records_written);
  co_await pause(node, a_while);
  const std::size_t count = co_await check_newest(node);
  CHECK(count < 25);
  const Offset reached = node.host().find(test_partition())->compacted_to.value_or(-1);
  CHECK(reached > records_written / 2);
  CHECK(checkpoint_of(node) == fmt::format("0\n1\ntopic 0 {}\n", reached));
  co_await node.stop();
}

io::Task<void> go_on(TestNode& node) {
  co_await node.start(1, 1);
  CHECK(node.host().find(test_partition())->compacted_to.value_or(-1) > records_written / 2);
  look_often(node);
  co_await pause(node, a_while);
  CHECK(node.host().counters().compactions == 0);
  co_await append_until(node, 2 * records_written);
  co_await pause(node, a_while);
  CHECK(node.host().counters().compactions > 0);
  const std::size_t count = co_await check_newest(node);
  CHECK(count < 25);
}

TEST_CASE("a log that is due is compacted, and a start knows how far") {
  Rig rig(1, compacted());
  rig.run(fill_and_wait);
  rig.run(go_on);
}

io::Task<void> only_delete(TestNode& node) {
  co_await node.start(1, 0);
  look_often(node);
  co_await append_until(node, records_written);
  co_await pause(node, a_while);
  CHECK(node.host().counters().compactions == 0);
  CHECK(checkpoint_of(node) == "none");
}

TEST_CASE("without compact in its policy a log keeps every record") {
  configs::TopicSettings settings = compacted();
  settings.cleanup_compact = false;
  settings.cleanup_delete = true;
  Rig rig(1, settings);
  rig.run(only_delete);
}

io::Task<void> remove_meanwhile(TestNode& node) {
  co_await node.start(1, 0);
  co_await append_until(node, records_written);
  look_often(node);
  co_await pause(node, Duration::from_us(node.reactor().random().between(0, 12'000)));
  node.host().remove(test_partition());
  (void)co_await node.host().settled();
  CHECK(node.host().find(test_partition()) == nullptr);
}

TEST_CASE("a partition goes while its log is compacted") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    Rig rig(seed, compacted());
    rig.run(remove_meanwhile);
  }
}

bool has_moved(TestNode& node) {
  const Partition* partition = node.host().find(test_partition());
  return partition->online() && partition->leads() && partition->identity().directory == 1;
}

// Both logs are equally dirty, so partition 0 is compacted first. It is removed meanwhile.
io::Task<void> remove_the_first(TestNode& node) {
  co_await node.start(2, 0);
  for (std::int32_t index = 0; index < 2; ++index) co_await fill(node, index);
  CompactionSettings settings;
  settings.backoff = Duration::from_seconds(3600);
  settings.bytes_per_second = 20'000;
  node.host().set_compaction(settings);
  while (!is_compacting(node, 0)) co_await pause(node, Duration::from_ms(1));
  node.host().remove(test_partition(0));
  co_await pause(node, Duration::from_seconds(10));
  CHECK(node.host().find(test_partition(0)) == nullptr);
  CHECK(node.host().find(test_partition(1))->compacted_to.has_value());
}

TEST_CASE("when a log is removed during its compaction, the next log is compacted without a pause") {
  Rig rig(1, compacted());
  rig.run(remove_the_first);
}

// Compacts two logs of different cores; returns whether both were ever compacted at the same time.
io::Task<bool> compact_both(TestNode& node, std::size_t passes) {
  std::int32_t other = 1;
  while (&node.host_of(other) == &node.host_of(0)) ++other;
  co_await node.start(other + 1, 0);
  for (const std::int32_t index : {0, other}) co_await fill(node, index);
  CompactionSettings settings;
  settings.backoff = Duration::from_ms(100);
  settings.passes = passes;
  settings.bytes_per_second = 20'000;
  for (CoreIndex core = 0; core < 2; ++core)
    node.cores().post(core, [&node, core, settings] { node.host(core).set_compaction(settings); });
  bool both = false;
  for (Duration waited; waited < Duration::from_seconds(20); waited = waited + Duration::from_ms(10)) {
    co_await pause(node, Duration::from_ms(10));
    both = both || (is_compacting(node, 0) && is_compacting(node, other));
  }
  for (const std::int32_t index : {0, other})
    CHECK(checkpoint_of(node).find(fmt::format("topic {} ", index)) != std::string::npos);
  co_return both;
}

io::Task<void> one_at_a_time(TestNode& node) {
  const bool both = co_await compact_both(node, 1);
  CHECK_FALSE(both);
}

io::Task<void> two_at_a_time(TestNode& node) {
  const bool both = co_await compact_both(node, 2);
  CHECK(both);
}

TEST_CASE("the settings limit how many logs all cores together compact at the same time") {
  for (const Script script : {&one_at_a_time, &two_at_a_time}) {
    Rig rig(1, compacted());
    rig.run(script, 2);
  }
}

io::Task<void> move_meanwhile(TestNode& node) {
  co_await node.start(1, 0);
  look_often(node);
  for (Offset end = 10; end <= records_written; end += 10) {
    co_await append_until(node, end);
    co_await pause(node, Duration::from_us(node.reactor().random().between(0, 100'000)));
  }
  co_await pause(node, Duration::from_us(node.reactor().random().between(0, 120'000)));
  std::vector<MoveQuery> queries;
  queries.push_back({test_partition(), 1});
  const auto answers = co_await node.router().move_logs(std::move(queries));
  CHECK(answers.front() == ErrorCode::none);
  while (!has_moved(node)) co_await pause(node, Duration::from_ms(1));
  const std::size_t at_once = co_await check_newest(node);
  CHECK(at_once > 0);
  co_await append_until(node, 2 * records_written);
  co_await pause(node, a_while);
  const std::size_t count = co_await check_newest(node);
  CHECK(count < 25);
}

TEST_CASE("a log moves to another directory while it is compacted") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    Rig rig(seed, compacted());
    rig.run(move_meanwhile);
  }
}

io::Task<void> cut_meanwhile(TestNode& node) {
  co_await node.start(1, 0);
  look_often(node);
  co_await append_until(node, records_written);
  co_await pause(node, a_while);
  Assignment follows = test_assignment(test_partition());
  follows.leader = 7;
  follows.leader_epoch = 1;
  follows.replicas = follows.in_sync = {test_node_id, 7};
  node.host().assign(follows, compacted());
  auto cut = node.cores().call<ErrorCode>(
      0, 0, [&node](Reply<ErrorCode> reply) { node.host().truncate(test_partition(), 20, std::move(reply)); });
  const ErrorCode error = co_await std::move(cut);
  CHECK(error == ErrorCode::none);
  CHECK(node.host().find(test_partition())->compacted_to == 20);
  CHECK(checkpoint_of(node) == "0\n1\ntopic 0 20\n");
}

TEST_CASE("what is cut off and written again is compacted again") {
  Rig rig(1, compacted());
  rig.run(cut_meanwhile);
}

// Most are the only one of their key: a pass writes nearly all of them anew.
Slice mostly_unique(Offset offset) {
  const std::string key = offset % 10 == 0 ? "same" : fmt::format("{}", offset);
  const std::string value(150, '.');
  records::NewRecord record;
  record.key = records::Nullable::of(as_bytes(key));
  record.value = records::Nullable::of(as_bytes(value));
  return Slice::copy_of(records::single_record_batch({}, record));
}

io::Task<void> compact_with_little_room(TestNode& node) {
  co_await node.start(2, 0);
  for (Offset offset = 0; offset < records_written; ++offset) {
    AppendOutcome outcome = co_await node.append(mostly_unique(offset), Acks::all, 0);
    REQUIRE(outcome.error == ErrorCode::none);
    outcome = co_await node.append(keyed(offset), Acks::all, 1);
    REQUIRE(outcome.error == ErrorCode::none);
  }
  disk_of(node).conditions().capacity = disk_of(node).used() + 1000;
  look_often(node);
  co_await pause(node, a_while);
  // The second one makes room for the first.
  CHECK(node.host().find(test_partition(1))->compacted_to.has_value());
  CHECK(node.host().find(test_partition(0))->compacted_to.has_value());
}

TEST_CASE("a log that finds no room to be compacted does not keep the others waiting") {
  Rig rig(1, compacted());
  rig.run(compact_with_little_room);
}

io::Task<void> compact_in_the_reserve(TestNode& node) {
  co_await node.start(1, 0);
  co_await append_until(node, records_written);
  disk_of(node).conditions().capacity = disk_of(node).used() + 500'000;
  const auto owned = std::make_unique<DiskBudget>();  // a coroutine frame would not align it
  DiskBudget& budget = *owned;
  budget.set_floors({.producers = 900'000, .followers = 800'000, .rewrites = 600'000, .coordinators = 1000});
  budget.set_free_bytes(500'000);
  node.host().disk_activity(0).budget = &budget;
  const Partition& partition = *node.host().find(test_partition());
  look_often(node);
  co_await pause(node, a_while);
  CHECK(!partition.compacted_to.has_value());
  disk_of(node).conditions().capacity = disk_of(node).used() + 700'000;
  co_await pause(node, a_while);
  CHECK(!partition.compacted_to.has_value());  // no pass begins until more space has been measured
  budget.set_free_bytes(700'000);
  co_await pause(node, a_while);
  CHECK(partition.compacted_to.has_value());
  node.host().disk_activity(0).budget = nullptr;
}

TEST_CASE("compaction uses the disk reserve, but not its last part, and then waits for more space") {
  Rig rig(1, compacted());
  rig.run(compact_in_the_reserve);
}

}  // namespace
}  // namespace highwater::engine
