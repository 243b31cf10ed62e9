// Fetches and lookups below the local start.
#include <doctest/doctest.h>

#include "broker/engine/remote/reads/test_tier.h"
#include "broker/engine/remote/storage/manifest.h"

namespace highwater::engine {
namespace {

using io::sim::ObjectFault;
using io::sim::ObjectOperation;
using Offsets = std::vector<Offset>;
using Consumed = TestTier::Consumed;
constexpr auto abort_marker = records::ControlType::abort;
constexpr auto commit_marker = records::ControlType::commit;
constexpr Duration no_wait;
constexpr Isolation committed = Isolation::read_committed;

// `count` segments of ten batches.
io::Task<std::vector<RemoteSegmentKey>> fill(TestTier& tier, TestLog& log, int count, std::size_t bytes = 100) {
  std::vector<RemoteSegmentKey> keys;
  for (int i = 0; i < count; ++i) {
    log.add(10, bytes);
    RemoteSegmentKey key = co_await tier.roll(log);
    keys.push_back(std::move(key));
  }
  co_return keys;
}

io::Task<void> read_both_tiers(TestNode& node) {
  TestTier tier(node);
  TestLog log;
  co_await fill(tier, log, 2);
  log.epoch = 3;
  co_await fill(tier, log, 2, 300'000);
  co_await tier.lead(log);
  co_await node.append(one_record("local"));
  for (const Offset from : {0, 7, 10, 23, 39}) {
    for (const std::size_t max_bytes : {1U, 700'000U, 50U << 20}) {
      const Consumed consumed = co_await tier.consume(from, max_bytes);
      CHECK(consumed.offsets == offsets_between(from, 41));
    }
  }
  const ReadOutcome limited = co_await tier.fetch(20, 700'000);
  CHECK(limited.size() <= 700'000);
  CHECK(limited.log_start_offset == 0);
  CHECK(tier.logged.empty());
  co_await pause(node, Duration::from_seconds(11));
  CHECK(tier.reads[0]->counters().memory_bytes == 0);
}

// KAFKA-15695
TEST_CASE("a follower that started from the store serves both tiers as the leader") { Rig().run(read_both_tiers); }

io::Task<void> refuse_early_and_followers(TestNode& node) {
  TestTier tier(node);
  TestLog log;
  co_await fill(tier, log, 1);
  co_await tier.lead(log);
  tier.is_loaded = false;
  const ReadOutcome early = co_await tier.fetch(0);
  CHECK(early.error == ErrorCode::replica_not_available);
  const OffsetResult lookup = co_await node.find(0);
  CHECK(lookup.error == ErrorCode::replica_not_available);
  CHECK_FALSE(node.host().describe_logs().at(0).remote_bytes.has_value());
  tier.is_loaded = true;
  CHECK(node.host().describe_logs().at(0).remote_bytes == log.positions[9] / 9 * 10);
  CHECK(node.host().describe_logs().at(0).size_bytes == 0);
  std::vector<ReadPart> parts{{.partition = test_partition(), .offset = 3, .max_bytes = 1000}};
  const ReadOptions options{.deadline = node.reactor().now(), .replica = 2};
  const auto outcomes = co_await node.router().read(std::move(parts), options);
  CHECK(outcomes[0].error == ErrorCode::offset_moved_to_tiered_storage);
  CHECK(outcomes[0].log_start_offset == 0);
  CHECK(outcomes[0].high_watermark == 10);
}

TEST_CASE("remote offsets are refused until the metadata is loaded, and to followers") {
  Rig().run(refuse_early_and_followers);
}

io::Task<void> cross_gaps(TestNode& node) {
  TestTier tier(node);
  TestLog log;
  for (int i = 0; i < 3; ++i) {
    log.end += 2;
    log.add(1, 200'000);
  }
  log.end = 20;
  co_await tier.roll(log);
  log.end = 30;
  co_await tier.roll(log);
  log.end = 35;
  log.add();
  log.end = 40;
  co_await tier.roll(log);
  co_await tier.lead(log);
  co_await node.append(one_record("local"));
  const Offsets all{2, 5, 8, 35, 40};
  for (Offset from = 0; from <= 40; ++from) {
    const Consumed consumed = co_await tier.consume(from, 1);
    CHECK(consumed.offsets == Offsets(std::ranges::lower_bound(all, from), all.end()));
  }
}

TEST_CASE("reads cross the gaps of a formerly compacted log") { Rig().run(cross_gaps); }

io::Task<void> read_overlap_and_lost_branch(TestNode& node) {
  TestTier tier(node);
  TestLog lost;
  TestLog log;
  for (TestLog* each : {&lost, &log}) each->add(5);
  lost.write(1);
  log.write(1);
  lost.finish(1, abort_marker);
  lost.add(20);
  co_await tier.roll(lost);
  log.segment = {log.end};
  log.epoch = 1;
  log.finish(1, commit_marker);
  log.add(3);
  TestLog other_leader{.end = 8, .epoch = 1, .segment = {8}};
  other_leader.add(7);
  co_await tier.roll(log);
  co_await tier.roll(other_leader);
  log.add(5);
  co_await tier.lead(log);
  const Consumed consumed = co_await tier.consume(0, 1 << 20, committed);
  CHECK(consumed.offsets == Offsets{0, 1, 2, 3, 4, 5, 7, 8, 9, 10, 11, 12, 13, 14});
  const ReadOutcome seam = co_await tier.fetch(6);
  CHECK(TestTier::batches_in(seam).at(0).leader_epoch == 1);
  const OffsetResult late = co_await node.find(200);
  CHECK(late.error == ErrorCode::none);
  CHECK(late.offset == no_offset);
}

// KAFKA-15241, KAFKA-16511, RP #7502
TEST_CASE("overlapping segments give each offset once, and a lost branch is never served") {
  Rig().run(read_overlap_and_lost_branch);
}

io::Task<void> hide_aborted(TestNode& node) {
  TestTier tier(node);
  TestLog log;
  for (const ProducerId producer : {1, 2, 3, 4, 5}) log.write(producer);
  log.finish(1, abort_marker);
  log.write(1);
  log.finish(1, commit_marker);
  co_await tier.roll(log);
  log.write(2);
  log.write(3);
  co_await tier.roll(log);
  log.finish(2, abort_marker);
  log.finish(4, commit_marker);
  co_await tier.roll(log);
  co_await tier.lead(log);
  for (const auto& [producer, outcome] : {std::pair(3, abort_marker), std::pair(5, commit_marker)}) {
    records::BatchOptions options = in_transaction(producer);
    options.base_sequence = records::no_sequence;
    std::vector<AppendPart> parts{{test_partition(),
                                   Slice::copy_of(records::end_txn_batch(options, outcome, 0, 1000)),
                                   {.origin = records::AppendOrigin::coordinator}}};
    const AppendOptions forever;
    const auto appended = co_await node.router().append(std::move(parts), forever);
    REQUIRE(appended[0].error == ErrorCode::none);
  }
  const Offsets all{3, 4, 6};
  for (Offset from = 0; from < 12; ++from) {
    for (const std::size_t max_bytes : {1U, 1U << 20}) {
      const Consumed consumed = co_await tier.consume(from, max_bytes, committed);
      CHECK(consumed.error == ErrorCode::none);
      CHECK(consumed.offsets == Offsets(std::ranges::lower_bound(all, from), all.end()));
    }
  }
}

// KAFKA-17801, RP #7819
TEST_CASE("a transaction that is aborted in a later segment or in the local log is hidden") { Rig().run(hide_aborted); }

io::Task<void> count_index_downloads(TestNode& node) {
  for (const int partition : {0, 1}) {
    TestTier tier(node);
    tier.has_old_records = partition == 1;
    TestLog log{.partition = partition};
    for (int i = 0; i < 30; ++i) {
      if (i != 0) log.finish(1, i == 29 ? abort_marker : commit_marker);
      if (i != 29) log.write(1);
      co_await tier.roll(log);
    }
    co_await tier.lead(log);
    const std::uint64_t before = tier.bucket.counters().gets;
    std::vector<ReadPart> parts{{.partition = test_partition(partition), .offset = 0, .max_bytes = 1}};
    const ReadOptions options = tier.waiting(Duration::from_seconds(5), committed);
    const auto outcomes = co_await node.router().read(std::move(parts), options);
    CHECK(outcomes[0].size() != 0);
    CHECK(outcomes[0].aborted.empty());
    CHECK(tier.bucket.counters().gets - before <= 6);
  }
}

// KAFKA-16780
TEST_CASE("read_committed does not download the indexes of all later segments") { Rig().run(count_index_downloads); }

io::Task<void> damage_each_header_byte(TestNode& node) {
  TestTier tier(node);
  TestLog log;
  const auto keys = co_await fill(tier, log, 2);
  co_await tier.lead(log);
  const std::string key = TestTier::key_of(keys[0]);
  const Slice sound = tier.bucket.objects().at(key);
  Epoch epoch = TestTier::leader_epoch;
  for (const Offset victim : {0, 4, 9}) {
    for (std::size_t at = log.positions[victim]; at < log.positions[victim] + 70; ++at) {
      tier.overwrite(key, at, sound.view()[at] ^ (at % 2 == 0 ? 0x01 : 0x04));
      tier.storages[0]->forget(keys[0]);
      co_await tier.assign(0, test_node_id, ++epoch);
      const Consumed consumed = co_await tier.consume(0);
      CAPTURE(at);
      CHECK(consumed.error == ErrorCode::corrupt_message);
      CHECK(consumed.offsets == offsets_between(0, victim));
      tier.bucket.objects().at(key) = sound;
    }
  }
  CHECK(tier.logged.contains(key));
}

TEST_CASE("a damaged batch ends the read with an error that names the object, never with a gap") {
  Rig().run(damage_each_header_byte);
}

io::Task<void> lose_and_restore(TestNode& node) {
  TestTier tier(node);
  TestLog log;
  const auto keys = co_await fill(tier, log, 4);
  co_await tier.lead(log);
  const std::string key = TestTier::key_of(keys[1]);
  const Slice sound = tier.bucket.objects().at(key);
  tier.bucket.objects().erase(key);
  Consumed consumed = co_await tier.consume(0);
  CHECK(consumed.error == ErrorCode::kafka_storage_error);
  CHECK(consumed.offsets == offsets_between(0, 10));
  CHECK(tier.logged.contains(key));
  const OffsetResult lookup = co_await node.find(150);
  CHECK(lookup.error == ErrorCode::kafka_storage_error);

  tier.bucket.objects()[key] = sound.part(0, log.positions[15]);
  co_await pause(node, Duration::from_ms(100));
  consumed = co_await tier.consume(10);
  CHECK(consumed.error == ErrorCode::corrupt_message);

  tier.bucket.objects()[key] = sound;
  co_await pause(node, Duration::from_ms(100));
  tier.set_state(keys[3], tiering::SegmentState::delete_started);
  consumed = co_await tier.consume(10);
  CHECK(consumed.offsets == offsets_between(10, 30));
  CHECK(consumed.error == ErrorCode::replica_not_available);
}

TEST_CASE("a missing or short object is an error until it is restored") { Rig().run(lose_and_restore); }

io::Task<void> fail_while_reading_ahead(TestNode& node) {
  TestTier tier(node);
  TestLog log;
  const auto keys = co_await fill(tier, log, 2);
  co_await tier.lead(log);
  auto object = tier.bucket.objects().extract(TestTier::key_of(keys[1]));
  co_await tier.fetch(0);
  while (tier.reads[0]->counters().all_topics.errors == 0) co_await pause(node, Duration::from_ms(100));
  tier.bucket.objects().insert(std::move(object));
  const Consumed consumed = co_await tier.consume(10);
  CHECK(consumed.offsets == offsets_between(10, 20));
}

TEST_CASE("a reader does not get the error of an earlier read-ahead") { Rig().run(fail_while_reading_ahead); }

io::Task<void> meet_unfinished_segments(TestNode& node) {
  TestTier tier(node);
  TestLog log;
  TestLog failed;
  failed.add(15);
  const RemoteSegmentKey unfinished = co_await tier.roll(failed, tiering::SegmentState::copy_started);
  tier.bucket.objects().erase(TestTier::key_of(unfinished));
  co_await fill(tier, log, 2);
  log.add(10);
  co_await tier.roll(log, tiering::SegmentState::copy_started);
  co_await fill(tier, log, 1);
  co_await tier.lead(log);
  const OffsetResult found = co_await node.find(125);
  CHECK(found.offset == 13);
  const OffsetResult behind_hole = co_await node.find(350);
  CHECK(behind_hole.error == ErrorCode::kafka_storage_error);
  const Consumed consumed = co_await tier.consume(0);
  CHECK(consumed.offsets == offsets_between(0, 20));
  CHECK(consumed.error == ErrorCode::kafka_storage_error);
  CHECK(tier.logged.contains("no segment with offset 20"));
}

// KAFKA-15802
TEST_CASE("an unfinished segment is not read, and offsets that no other one has are an error") {
  Rig().run(meet_unfinished_segments);
}

io::Task<void> read_with_lagging_index(TestNode& node) {
  TestTier tier(node);
  TestLog log;
  co_await fill(tier, log, 2);
  co_await tier.lead(log);
  auto other = tier.indexes.extract(test_partition());
  tier.indexes.try_emplace(test_partition());
  const auto exchange_indexes = [&] {
    auto former = tier.indexes.extract(test_partition());
    tier.indexes.insert(std::exchange(other, std::move(former)));
  };
  tier.on_catch_up = [] { return false; };
  const OffsetResult unknown = co_await node.find(125);
  CHECK(unknown.error == ErrorCode::replica_not_available);
  const ReadOutcome waiting = co_await tier.fetch(15);
  CHECK(waiting.error == ErrorCode::replica_not_available);
  tier.on_catch_up = [&] {
    exchange_indexes();
    return true;
  };
  const OffsetResult found = co_await node.find(125);
  CHECK(found.offset == 13);
  exchange_indexes();
  const Consumed consumed = co_await tier.consume(0);
  CHECK(consumed.offsets == offsets_between(0, 20));
  CHECK_FALSE(tier.logged.contains("no segment"));
}

TEST_CASE("a segment that is recorded is read although the index has not reached its record") {
  Rig().run(read_with_lagging_index);
}

io::Task<void> survive_bad_indexes(TestNode& node) {
  TestTier tier(node);
  TestLog log;
  log.add(10, 100'000);
  log.segment.offsets.clear();
  log.segment.offsets.append(2, static_cast<std::uint32_t>(log.positions[7]));
  log.segment.offsets.append(7, static_cast<std::uint32_t>(log.positions[7] + 99));
  co_await tier.roll(log);
  log.write(1);
  log.finish(1, abort_marker);
  log.segment.aborted.clear();
  const RemoteSegmentKey second = co_await tier.roll(log);
  co_await tier.lead(log);
  int corrupted = 0;
  tier.bucket.set_script([&corrupted](ObjectOperation, std::string_view key) {
    return key.ends_with(".log") && corrupted++ == 0 ? ObjectFault::corrupt : ObjectFault::none;
  });
  for (const Offset from : {0, 8, 3}) {
    const Consumed consumed = co_await tier.consume(from, 1);
    CHECK(consumed.offsets == offsets_between(from, 11));
    co_await pause(node, Duration::from_seconds(11));
  }
  CHECK(tier.logged.contains("does not match its segment"));
  const Consumed consumed = co_await tier.consume(10, 1 << 20, committed);
  CHECK(consumed.offsets.empty());
  CHECK(consumed.error == ErrorCode::corrupt_message);
  CHECK(tier.logged.contains(TestTier::key_of(second, SegmentObject::indexes)));
}

// KAFKA-15511
TEST_CASE("a reader gets past a wrong offset index and a damaged transfer, but not a wrong transaction index") {
  Rig().run(survive_bad_indexes);
}

// As Apache Kafka uploads a segment.
io::Task<void> roll_without_checksums(TestTier& tier, TestLog& log, std::vector<AbortedTxn> index) {
  log.segment.aborted.clear();
  for (const AbortedTxn& txn : index) log.segment.aborted.append(txn);
  const RemoteSegmentKey key = co_await tier.roll(log);
  Slice& text = tier.bucket.objects().at(TestTier::key_of(key, SegmentObject::manifest));
  Manifest manifest = parse_manifest(as_text(text.view())).value();
  manifest.index_checksums.reset();
  text = Slice::copy_of(as_bytes(encode_manifest(manifest)));
}

io::Task<void> ignore_unchecked_index(TestNode& node) {
  TestTier tier(node);
  TestLog log;
  for (const ProducerId producer : {1, 2, 3, 4}) log.write(producer);
  log.add(3, 600'000);
  log.finish(1, commit_marker);
  log.write(1);
  log.finish(1, abort_marker);
  log.finish(2, abort_marker);
  // The first transaction begins at 8, and the second is that of producer 2.
  std::vector<AbortedTxn> wrong{{1, 0, 9, 1}, {7, 1, 10, 2}};
  co_await roll_without_checksums(tier, log, wrong);
  log.finish(3, commit_marker);
  log.write(3);
  co_await tier.roll(log);
  log.write(3);
  log.finish(3, abort_marker);
  log.write(3);
  log.finish(3, commit_marker);
  wrong.assign(1, AbortedTxn{3, 2, 14, 15});  // it begins at 12, and that of producer 4 is still open
  co_await roll_without_checksums(tier, log, wrong);
  log.finish(4, abort_marker);
  log.add();
  co_await tier.roll(log);
  co_await tier.lead(log);
  const Offsets all{0, 2, 4, 5, 6, 15, 18};
  for (Offset from = 0; from < log.end; ++from) {
    for (const std::size_t max_bytes : {1U, 1U << 22}) {
      const Consumed consumed = co_await tier.consume(from, max_bytes, committed);
      CHECK(consumed.error == ErrorCode::none);
      CHECK(consumed.offsets == Offsets(std::ranges::lower_bound(all, from), all.end()));
    }
  }
}

TEST_CASE("the markers decide what is aborted where the transaction index has no checksum") {
  Rig().run(ignore_unchecked_index);
}

io::Task<void> remove_under_reader(TestNode& node) {
  TestTier tier(node);
  TestLog log;
  TestLog twin;
  const auto keys = co_await fill(tier, log, 1);
  const auto twins = co_await fill(tier, twin, 1);
  co_await tier.lead(log);
  bool is_removed = false;
  tier.bucket.set_script([&](ObjectOperation, std::string_view key) {
    if (!key.ends_with(".log") || std::exchange(is_removed, true)) return ObjectFault::none;
    tier.set_state(key == TestTier::key_of(keys[0]) ? keys[0] : twins[0], tiering::SegmentState::delete_started);
    return ObjectFault::hide;
  });
  const Consumed consumed = co_await tier.consume(0);
  CHECK(is_removed);
  CHECK(consumed.offsets == offsets_between(0, 10));
  CHECK(tier.logged.empty());
}

// RP #15422
TEST_CASE("a reader whose segment is deleted continues in another one") { Rig().run(remove_under_reader); }

io::Task<void> read_many_partitions(TestNode& node) {
  constexpr std::int32_t count = 12;
  TestTier tier(node, {}, 16);
  std::vector<ReadPart> parts;
  for (std::int32_t partition = 0; partition < count; ++partition) {
    TestLog log{.partition = partition};
    co_await fill(tier, log, 1, 200'000);
    co_await tier.lead(log);
    parts.push_back({.partition = test_partition(partition), .max_bytes = 1 << 20});
  }
  while (!parts.empty()) {
    ReadOptions options = tier.waiting();
    options.max_bytes = 1'500'000;
    const auto outcomes = co_await node.router().read(parts, options);
    std::size_t bytes = 0;
    for (std::size_t i = 0; i < parts.size(); ++i) {
      bytes += outcomes[i].size();
      for (const log::BatchFacts& batch : TestTier::batches_in(outcomes[i]))
        REQUIRE(batch.base_offset == parts[i].offset++);
    }
    REQUIRE(bytes != 0);
    CHECK(bytes <= options.max_bytes);
    for (const auto& core : tier.reads) CHECK(core->counters().memory_bytes <= 16 << 20);
    std::erase_if(parts, [](const ReadPart& part) { return part.offset == 10; });
  }
}

// KAFKA-19763, KAFKA-19462
TEST_CASE("a fetch of many remote partitions keeps to max_bytes and to the memory limit") {
  Rig().run(read_many_partitions);
  Rig().run(read_many_partitions, 3);
}

io::Task<void> read_beside_hanging_store(TestNode& node) {
  TestTier tier(node);
  std::int32_t local = 1;
  while (node.cores().count() > 1 && tier.core_of(local) == tier.core_of(0)) ++local;
  for (const std::int32_t partition : {0, local}) {
    TestLog log{.partition = partition};
    co_await fill(tier, log, 1);
    co_await tier.lead(log);
  }
  tier.hang();
  const std::vector<ReadPart> parts{{.partition = test_partition(), .offset = 0, .max_bytes = 1000},
                                    {.partition = test_partition(local), .offset = 10, .max_bytes = 1000}};
  Instant begun = node.reactor().now();
  ReadOptions options = tier.waiting(Duration::from_ms(100));
  options.remote_deadline = begun + Duration::from_seconds(5);
  auto outcomes = co_await node.router().read(parts, options);
  CHECK(node.reactor().now() - begun < Duration::from_ms(150));
  CHECK(outcomes[0].error == ErrorCode::none);
  CHECK(outcomes[0].size() == 0);

  begun = node.reactor().now();
  auto reading = node.router().read(parts, tier.waiting());
  co_await node.append(one_record("local"), Acks::all, local);
  outcomes = co_await std::move(reading);
  CHECK(values_in(outcomes[1]) == std::vector<std::string>{"local"});
  std::vector<OffsetQuery> queries{
      {.partition = test_partition(), .timestamp = 0, .remote_timeout = Duration::from_ms(300)}};
  const auto found = co_await node.router().find_offsets(std::move(queries), committed);
  CHECK(found[0].error == ErrorCode::request_timed_out);
  co_await node.stop();
  CHECK(node.reactor().now() - begun < Duration::from_seconds(2));
}

TEST_CASE("a store that hangs delays neither the local partitions of a fetch, nor writes, nor a stop") {
  Rig().run(read_beside_hanging_store);
  Rig().run(read_beside_hanging_store, 2);
}

io::Task<void> poll_in_session(TestNode& node) {
  TestTier tier(node);
  std::vector<ReadPart> parts;
  for (std::int32_t partition = 0; partition < 4; ++partition) {
    TestLog log{.partition = partition};
    co_await fill(tier, log, 1);
    co_await tier.lead(log);
    parts.push_back({.partition = test_partition(partition), .max_bytes = 10'000, .rank = parts.size()});
  }
  ReadSession session;
  auto outcomes = co_await node.router().read_in_session(session, parts, tier.waiting(no_wait));
  for (const ReadOutcome& outcome : outcomes) CHECK((outcome.awaits_remote && !outcome.is_idle));
  ReadOptions options = tier.waiting(no_wait);
  options.remote_deadline = node.reactor().now() + Duration::from_seconds(5);
  outcomes = co_await node.router().read_in_session(session, parts, options);
  CHECK(std::ranges::any_of(outcomes, [](const ReadOutcome& outcome) { return outcome.size() != 0; }));
  CHECK(node.reactor().now() + Duration::from_seconds(4) < options.remote_deadline);
  co_await pause(node, Duration::from_seconds(1));
  outcomes = co_await node.router().read_in_session(session, parts, tier.waiting(no_wait));
  for (const ReadOutcome& outcome : outcomes) CHECK(TestTier::batches_in(outcome).size() == 10);
}

TEST_CASE("a fetch that does not wait starts the loads, and the next one of its session finds them") {
  Rig().run(poll_in_session);
  Rig().run(poll_in_session, 3);
}

io::Task<void> read_under_quota(TestNode& node) {
  configs::TieringSettings settings;
  settings.fetch_quota = {.bytes_per_second = 200'000, .windows = 2};
  TestTier tier(node, settings);
  TestLog log;
  co_await fill(tier, log, 20, 10'000);
  co_await tier.lead(log);
  const Instant begun = node.reactor().now();
  const Consumed consumed = co_await tier.consume(0);
  CHECK(consumed.offsets == offsets_between(0, 200));
  CHECK(node.reactor().now() - begun > Duration::from_seconds(7));
  CHECK(node.reactor().now() - begun < Duration::from_seconds(13));
  CHECK(tier.reads[0]->counters().throttle_ms != 0);
  CHECK(tier.reads[0]->counters().all_topics.requests == 20);
}

TEST_CASE("the fetch quota slows a reader down without an error") { Rig().run(read_under_quota); }

struct Lookup {
  std::int64_t timestamp;
  Offset offset;
  Epoch epoch;
};

io::Task<void> check_lookups(TestNode& node, std::vector<Lookup> cases) {
  for (const Lookup& one : cases) {
    const OffsetResult found = co_await node.find(one.timestamp);
    CAPTURE(one.timestamp);
    CHECK(found.error == ErrorCode::none);
    CHECK(found.offset == one.offset);
    CHECK(found.leader_epoch == one.epoch);
  }
}

io::Task<void> list_offsets(TestNode& node) {
  TestTier tier(node);
  TestLog log;
  co_await fill(tier, log, 1, 100'000);
  log.epoch = 2;
  co_await fill(tier, log, 1);
  co_await tier.lead(log);
  co_await node.append(one_record("local", 195));
  std::vector<Lookup> cases{{-2, 0, 0}, {-3, 20, 9}, {-4, 20, 9},  {-5, -1, -1}, {-6, -1, -1}, {0, 0, 0},
                            {71, 8, 0}, {91, 10, 2}, {190, 19, 2}, {191, 20, 9}, {196, -1, -1}};
  co_await check_lookups(node, cases);
  tier.store().tiered().set_uploaded_end(20);
  std::vector<DeleteQuery> queries{{test_partition(), 5, node.reactor().now()}};
  co_await node.router().delete_records(std::move(queries));
  cases = {{-2, 5, 0}, {-5, 19, 2}, {-6, 20, 9}, {0, 5, 0}};
  co_await check_lookups(node, cases);
  const ReadOutcome below = co_await tier.fetch(4);
  CHECK(below.error == ErrorCode::offset_out_of_range);
}

TEST_CASE("ListOffsets covers both tiers") { Rig().run(list_offsets); }

}  // namespace
}  // namespace highwater::engine
