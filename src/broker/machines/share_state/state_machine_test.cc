#include "broker/machines/share_state/state_machine.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <random>
#include <vector>

#include "broker/machines/coordination/state_records.h"
#include "broker/machines/share_state/batches.h"
#include "common/machines/metadata/delta.h"
#include "common/machines/metadata/records.h"

namespace highwater::share_state {
namespace {

using api::ErrorCode;

const Uuid jobs = *Uuid::from_text("AAAAAAAAAAAAAAAAAAAABw");
const Key key{"workers", {jobs, 0}};

metadata::ImageHandle cluster(bool has_topic) {
  metadata::MetadataDelta delta(std::make_shared<const metadata::MetadataImage>());
  if (has_topic) {
    messages::TopicRecord topic;
    topic.name = "jobs";
    topic.topic_id = jobs;
    REQUIRE(delta.apply({topic, 0}).has_value());
    for (std::int32_t index = 0; index < 3; ++index) {
      messages::PartitionRecord partition;
      partition.topic_id = jobs;
      partition.partition_id = index;
      partition.replicas = partition.isr = {1};
      partition.leader = 1;
      REQUIRE(delta.apply({partition, 0}).has_value());
    }
  }
  return delta.finish({.offset = 5, .epoch = 1});
}

// A machine and its log, which is pruned as the driver prunes it.
struct Shard {
  explicit Shard(Settings given = {}) : settings(given) { load(); }

  void load() {
    machine = std::make_unique<StateMachine>(settings);
    for (Offset offset = start; offset < std::ssize(log); ++offset) {
      const coordination::StateRecord& record = log[static_cast<std::size_t>(offset)];
      coordination::StoredRecord stored{.offset = offset, .key = record.key};
      if (record.value) stored.value = *record.value;
      machine->replay(stored);
    }
    machine->on_loaded(image, now);
    store();
  }
  void store() {
    for (coordination::StateRecord& record : machine->take_records()) log.push_back(std::move(record));
    machine->on_log_end(std::ssize(log));
    start = std::max(start, machine->take_prune_offset().value_or(0));
  }
  Outcome apply(const Operation& operation, const Key& to = key) {
    Outcome outcome = machine->apply(to, operation, now);
    store();
    return outcome;
  }
  void advance(Duration time) {
    now.instant = now.instant + time;
    while (machine->next_deadline() <= now.instant) {
      machine->tick(now);
      store();
    }
  }

  Settings settings;
  metadata::ImageHandle image = cluster(true);
  coordination::Now now;
  std::vector<coordination::StateRecord> log;
  Offset start = 0;
  std::unique_ptr<StateMachine> machine;
};

Batch random_batch(std::mt19937& random, Offset from) {
  const Offset first = from + static_cast<Offset>(random() % 40);
  return {first, first + static_cast<Offset>(random() % 12), static_cast<std::int8_t>(random() % 3 * 2),
          static_cast<std::int16_t>(random() % 3)};
}

TEST_CASE("merged ranges give each offset its highest delivery count and state") {
  for (unsigned seed = 0; seed < 300; ++seed) {
    std::mt19937 random(seed);
    std::vector<Batch> known;
    std::map<Offset, std::pair<std::int16_t, std::int8_t>> expected;
    for (Offset start = 0; start < 20; start += 5) {
      std::vector<Batch> added(random() % 6);
      for (Batch& batch : added) {
        batch = random_batch(random, 0);
        for (Offset offset = batch.first; offset <= batch.last; ++offset)
          expected[offset] = std::max(expected[offset], {batch.delivery_count, batch.state});
      }
      expected.erase(expected.begin(), expected.lower_bound(start));
      known = merged(known, added, start);
      std::vector<Batch> ranges;
      for (const auto& [offset, value] : expected) {
        const Batch one{offset, offset, value.second, value.first};
        const bool extends = !ranges.empty() && ranges.back().last + 1 == offset && ranges.back().state == one.state &&
                             ranges.back().delivery_count == one.delivery_count;
        if (!extends) ranges.push_back(one);
        ranges.back().last = offset;
      }
      REQUIRE(known == ranges);
    }
  }
}

TEST_CASE("a share partition must be initialized and exist") {
  Shard shard;
  CHECK(shard.apply(Read{0}).error == ErrorCode::invalid_request);
  CHECK(shard.apply(Write{1, 0}).error == ErrorCode::invalid_request);
  CHECK(shard.apply(ReadSummary{}).start_offset == -1);
  CHECK(shard.apply(Delete{}).error == ErrorCode::none);
  CHECK(shard.apply(Initialize{1}, {"workers", {jobs, 3}}).error == ErrorCode::unknown_topic_or_partition);
  CHECK(shard.apply(Initialize{1}, {"workers", {jobs, -1}}).error == ErrorCode::invalid_request);
  CHECK(shard.log.empty());
}

TEST_CASE("lower leader and state epochs are fenced, also after a reload") {
  Shard shard;
  shard.apply(Initialize{.state_epoch = 3});
  CHECK(shard.apply(Read{7}).state_epoch == 3);
  shard.load();
  const std::size_t records = shard.log.size();
  CHECK(shard.apply(Read{6}).error == ErrorCode::fenced_leader_epoch);
  CHECK(shard.apply(Write{.state_epoch = 3, .leader_epoch = 6}).error == ErrorCode::fenced_leader_epoch);
  CHECK(shard.apply(Write{.state_epoch = 2, .leader_epoch = 7}).error == ErrorCode::fenced_state_epoch);
  CHECK(shard.apply(Initialize{.state_epoch = 2}).error == ErrorCode::fenced_state_epoch);
  CHECK(shard.apply(Read{7}).error == ErrorCode::none);
  CHECK(shard.log.size() == records);
}

TEST_CASE("only Initialize lowers the start offset") {
  Shard shard;
  shard.apply(Initialize{1, 0});
  shard.apply(Write{.state_epoch = 1, .leader_epoch = 0, .start_offset = 20});
  shard.apply(Write{.state_epoch = 1, .leader_epoch = 0, .start_offset = 10, .batches = {{15, 25, acknowledged, 1}}});
  shard.load();
  CHECK(shard.apply(Read{0}).start_offset == 20);
  CHECK(shard.apply(Read{0}).batches == std::vector<Batch>{{20, 25, acknowledged, 1}});
  shard.apply(Initialize{2, 5});
  CHECK(shard.apply(Read{0}).start_offset == 5);
  CHECK(shard.apply(Read{0}).batches.empty());
}

TEST_CASE("negative epochs are refused") {
  Shard shard;
  shard.apply(Initialize{1, 0});
  for (const Operation& operation : std::vector<Operation>{Initialize{-1}, Read{-1}, Write{-1, 0}, Write{1, -1}})
    CHECK(shard.apply(operation).error == ErrorCode::invalid_request);
  CHECK(shard.apply(ReadSummary{-1}).start_offset == 0);
  CHECK(shard.log.size() == 1);
}

TEST_CASE("the count of complete deliveries falls only with a higher start offset") {
  Shard shard;
  shard.apply(Initialize{1, 0});
  const auto count_after = [&](Offset start, std::int32_t count) {
    shard.apply(Write{1, 0, start, count});
    return shard.apply(ReadSummary{}).delivery_complete_count;
  };
  CHECK(count_after(10, 5) == 5);
  CHECK(count_after(10, 3) == 5);
  CHECK(count_after(9, 8) == 5);
  CHECK(count_after(10, 6) == 6);
  CHECK(count_after(11, 1) == 1);
}

TEST_CASE("a repeated Initialize keeps the progress made since the first") {
  Shard shard;
  shard.apply(Initialize{1, -1});
  shard.apply(Write{.state_epoch = 1, .leader_epoch = 0, .start_offset = 20});
  CHECK(shard.apply(Initialize{1, -1}).error == ErrorCode::none);
  CHECK(shard.apply(Read{0}).start_offset == 20);
}

TEST_CASE("invalid ranges and too many ranges change nothing") {
  Shard shard;
  shard.apply(Initialize{1, 0});
  CHECK(shard.apply(Write{.state_epoch = 1, .leader_epoch = 0, .batches = {{5, 4}}}).error ==
        ErrorCode::invalid_request);
  CHECK(shard.apply(Write{.state_epoch = 1, .leader_epoch = 0, .batches = {{0, INT64_MAX}}}).error ==
        ErrorCode::invalid_request);
  Write many{1, 0};
  for (Offset i = 0; many.batches.size() <= batches_max; i += 2) many.batches.push_back({i, i});
  CHECK(shard.apply(many).error == ErrorCode::invalid_request);
  CHECK(shard.log.size() == 1);
}

TEST_CASE("a snapshot follows the configured number of updates") {
  Shard shard({.updates_per_snapshot = 2});
  shard.apply(Initialize{1, 0});
  for (Offset start = 1; start <= 6; ++start)
    shard.apply(Write{.state_epoch = 1, .leader_epoch = 0, .start_offset = start});
  std::vector<int> types;
  for (const auto& record : shard.log) types.push_back(coordination::record_type(record.key));
  CHECK(types == std::vector{0, 1, 1, 0, 1, 1, 0});
}

TEST_CASE("the state of a deleted topic is deleted, also when it went during a failover") {
  for (const bool reloads : {false, true}) {
    Shard shard;
    shard.apply(Initialize{1, 0});
    shard.image = cluster(false);
    if (reloads) shard.load();
    if (!reloads) shard.machine->on_image(shard.image, shard.now);
    shard.advance({});
    REQUIRE(shard.log.size() == 2);
    CHECK(!shard.log.back().value.has_value());
  }
}

TEST_CASE("an idle share partition does not prevent pruning, and an idle log does not grow") {
  Shard shard;
  shard.apply(Initialize{1, 42}, {"idle", {jobs, 1}});
  shard.apply(Initialize{1, 0});
  for (Offset round = 1; round <= 10; ++round) {
    for (int i = 0; i < 20; ++i) shard.apply(Write{.state_epoch = 1, .leader_epoch = 0, .start_offset = round});
    shard.advance(shard.settings.prune_interval);
  }
  CHECK(std::ssize(shard.log) - shard.start < 50);
  const std::size_t records = shard.log.size();
  for (int i = 0; i < 5; ++i) shard.advance(shard.settings.prune_interval);
  CHECK(shard.log.size() == records);
  shard.load();
  CHECK(shard.apply(Read{0}, {"idle", {jobs, 1}}).start_offset == 42);
}

TEST_CASE("a machine loaded from the pruned log equals one that never stopped") {
  for (unsigned seed = 0; seed < 40; ++seed) {
    std::mt19937 random(seed);
    Shard steady;
    Shard reloaded({.updates_per_snapshot = 4});
    for (std::int32_t step = 0; step < 200; ++step) {
      const Key to{"workers", {jobs, static_cast<std::int32_t>(random() % 3)}};
      const auto choice = random() % 20;
      Operation operation = Write{step, step, step - 10, step, {random_batch(random, step), random_batch(random, 0)}};
      if (choice == 0) operation = Delete{};
      if (choice == 1 || choice == 2) operation = Initialize{step, step};
      if (choice == 3) reloaded.load();
      if (choice == 4 || choice == 5) reloaded.advance(reloaded.settings.prune_interval);
      REQUIRE(steady.apply(operation, to).error == reloaded.apply(operation, to).error);
      const Outcome expected = steady.apply(Read{0}, to);
      const Outcome actual = reloaded.apply(Read{0}, to);
      REQUIRE(actual.start_offset == expected.start_offset);
      REQUIRE(actual.state_epoch == expected.state_epoch);
      REQUIRE(actual.batches == expected.batches);
    }
  }
}

}  // namespace
}  // namespace highwater::share_state
