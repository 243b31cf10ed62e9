// Cuts of logs that follow, below what was committed and what the checkpoints say.
#include <map>
#include <memory>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

void assign(TestNode& node, NodeId leader, Epoch epoch) {
  Assignment assignment = test_assignment(test_partition());
  assignment.leader = leader;
  assignment.leader_epoch = epoch;
  assignment.replicas = {test_node_id, 2};
  assignment.in_sync = {leader};
  node.host().assign(std::move(assignment), {});
}

io::Future<ErrorCode> truncate(TestNode& node, Offset end) {
  return node.cores().call<ErrorCode>(
      0, 0, [&node, end](Reply<ErrorCode> reply) { node.host().truncate(test_partition(), end, std::move(reply)); });
}

io::Task<void> write_checkpoints(TestNode& node) {
  auto turn = co_await node.directories().checkpoints(0).lock();
  const std::vector<LogPosition> positions = node.host().positions();
  auto written = co_await node.directories().checkpoints(0).write_high_watermarks(positions);
  CHECK(written.has_value());
  written = co_await node.directories().checkpoints(0).write_recovery_points(positions);
  CHECK(written.has_value());
}

io::Task<void> follow_with_ten_records(TestNode& node) {
  co_await node.start(1, 0);
  for (int i = 0; i < 10; ++i) {
    auto outcome = co_await node.append(one_record("old"));
    CHECK(outcome.error == ErrorCode::none);
  }
  co_await wait_until_synced(node);
  co_await write_checkpoints(node);
  CHECK(disk_of(node).content("/data/recovery-point-offset-checkpoint")->find("topic 0 10\n") != std::string::npos);
  assign(node, 2, 1);
}

io::Task<void> cut_committed_records(TestNode& node) {
  co_await follow_with_ten_records(node);
  auto error = co_await truncate(node, -1);
  CHECK(error == ErrorCode::offset_out_of_range);
  auto cut = truncate(node, 4);
  while (node.host().find(test_partition())->kept_end() > 4) co_await pause(node, Duration::from_us(10));
  assign(node, test_node_id, 2);
  error = co_await std::move(cut);
  CHECK(error == ErrorCode::none);
  const Partition& partition = *node.host().find(test_partition());
  CHECK(partition.store().end() == 4);
  CHECK(partition.high_watermark() == 4);
  CHECK(partition.leads());
  error = co_await truncate(node, 2);
  CHECK(error == ErrorCode::not_leader_or_follower);
  auto outcome = co_await node.append(one_record("new"));
  CHECK(outcome.base_offset == 4);
}

io::Task<void> read_what_is_left(TestNode& node) {
  co_await node.start(1, 5);
  auto read = co_await node.read(0);
  CHECK(read.error == ErrorCode::none);
  CHECK(values_in(read) == std::vector<std::string>{"old", "old", "old", "old", "new"});
}

TEST_CASE("a follower gives up what was committed, and its log is opened again after a crash") {
  Rig rig;
  rig.run(cut_committed_records);
  rig.run(read_what_is_left);
}

io::Task<void> use_while_truncating(TestNode& node) {
  co_await follow_with_ten_records(node);
  auto cut = truncate(node, 4);
  const Partition& partition = *node.host().find(test_partition());
  while (partition.store().ready()) co_await pause(node, Duration::from_us(10));
  const auto append = co_await node.append(one_record("late"));
  CHECK(append.error == ErrorCode::not_leader_or_follower);
  const auto read = co_await node.read(0);
  CHECK(read.error == ErrorCode::not_leader_or_follower);
  const auto lookup = co_await node.find(1000);
  CHECK(lookup.error == ErrorCode::not_leader_or_follower);
  CHECK_FALSE(partition.store().ready());
  const ErrorCode error = co_await std::move(cut);
  CHECK(error == ErrorCode::none);
}

TEST_CASE("a former leader that truncates its log reports no disk error") { Rig().run(use_while_truncating); }

io::Task<void> write_checkpoints_for_ever(TestNode& node) {
  for (;;) {
    co_await write_checkpoints(node);
    co_await pause(node, Duration::from_us(50));
  }
}

io::Task<void> cut_beside_checkpoints(TestNode& node) {
  co_await follow_with_ten_records(node);
  node.tasks.spawn(write_checkpoints_for_ever(node));
  auto cut = truncate(node, 4);
  while (node.host().find(test_partition())->kept_end() > 4) co_await pause(node, Duration::from_us(10));
  node.moving = true;  // tells the test
  auto error = co_await std::move(cut);
  CHECK(error == ErrorCode::none);
}

io::Task<void> read_after_power_cut(TestNode& node) {
  co_await node.start(1, 5);
  auto read = co_await node.read(0);
  CHECK(read.error == ErrorCode::none);
  CHECK(values_in(read).size() >= 4);
}

TEST_CASE("a power cut at any moment of a truncation leaves a log that can be opened") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    Rig rig(seed);
    const TestNode& node = rig.start(cut_beside_checkpoints);
    while (!node.moving) rig.world.run_for(Duration::from_us(100));
    rig.world.run_for(Duration::from_us(static_cast<std::int64_t>(seed) * 50));
    rig.machine.power_cut();
    rig.machine.boot();
    rig.run(read_after_power_cut);
  }
}

// The values in each set-aside file, by the first offset in its name.
using SetAsideFiles = std::map<Offset, std::vector<std::string>>;

io::Task<SetAsideFiles> set_aside_files(TestNode& node) {
  SetAsideFiles files;
  const auto entries = co_await node.reactor().files().list("/data");
  for (const io::DirectoryEntry& entry : *entries) {
    if (!entry.name.ends_with(".set-aside.log")) continue;
    CHECK(entry.name.find(".topic-0.") == 20);
    ReadOutcome read;
    read.records.push_back(Slice::copy_of(as_bytes(*disk_of(node).content("/data/" + entry.name))));
    files[std::stoll(entry.name)] = values_in(read);
  }
  co_return files;
}

io::Task<void> expect_all_ten_records(TestNode& node) {
  co_await node.start(1, 5);
  const ReadOutcome read = co_await node.read(0);
  SetAsideFiles files = co_await set_aside_files(node);
  if (!files.empty()) CHECK(files[4].size() == 6);
  CHECK(values_in(read).size() + files[4].size() >= 10);
}

io::Task<void> cut_at_four(TestNode& node) {
  co_await follow_with_ten_records(node);
  node.moving = true;  // tells the test
  const ErrorCode error = co_await truncate(node, 4);
  CHECK(error == ErrorCode::none);
}

TEST_CASE("after a power cut at any moment, committed records are in the log or set aside") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    Rig rig(seed);
    const TestNode& node = rig.start(cut_at_four);
    while (!node.moving) rig.world.run_for(Duration::from_us(100));
    rig.world.run_for(Duration::from_us(static_cast<std::int64_t>(seed * seed) * 20));
    rig.machine.power_cut();
    rig.machine.boot();
    rig.run(expect_all_ten_records);
  }
}

io::Task<void> cut_on_full_disk(TestNode& node) {
  co_await follow_with_ten_records(node);
  const Partition& partition = *node.host().find(test_partition());
  // Enough for the checkpoints and the copy, but within the reserve.
  auto ballast = co_await node.reactor().files().open("/ballast", io::OpenMode::create);
  disk_of(node).conditions().capacity = 1'000'000;
  std::vector<Slice> bytes;
  bytes.push_back(Slice::copy_of(as_bytes(std::string(970'000 - disk_of(node).used(), 'b'))));
  const auto filled = co_await (*ballast)->write(0, std::move(bytes));
  CHECK(filled.has_value());
  ErrorCode error = co_await truncate(node, 4);
  if (partition.store().settings().unclean_leader_election) {
    CHECK(error == ErrorCode::none);
    CHECK(partition.store().end() == 4);
    co_return;
  }
  CHECK(error == ErrorCode::kafka_storage_error);
  CHECK(partition.store().end() == 10);
  CHECK(partition.high_watermark() == 10);
  CHECK(node.host().counters().set_aside_failures == 1);
  disk_of(node).conditions().capacity = 100'000'000;
  co_await pause(node, Duration::from_seconds(10));
  error = co_await truncate(node, 4);
  CHECK(error == ErrorCode::none);
  CHECK(node.host().counters().set_asides == 1);
  const SetAsideFiles files = co_await set_aside_files(node);
  CHECK(files == SetAsideFiles{{4, std::vector<std::string>(6, "old")}});
}

TEST_CASE("a follower keeps committed records that it cannot set aside, unless unclean elections are enabled") {
  for (const bool is_unclean : {false, true}) {
    configs::TopicSettings settings;
    settings.unclean_leader_election = is_unclean;
    Rig rig(1, settings);
    rig.run(cut_on_full_disk);
  }
}

io::Task<void> change_leader_during_copy(TestNode& node) {
  co_await follow_with_ten_records(node);
  auto cut = truncate(node, 4);
  co_await pause(node, Duration::from_us(10));
  assign(node, 3, 2);
  const ErrorCode error = co_await std::move(cut);
  CHECK(error != ErrorCode::none);
  CHECK(node.host().find(test_partition())->store().end() == 10);
}

TEST_CASE("a truncation is dropped if the leader changes while its records are set aside") {
  Rig rig;
  rig.run(change_leader_during_copy);
}

io::Future<ErrorCode> restart(TestNode& node, Offset start) {
  return node.cores().call<ErrorCode>(
      0, 0, [&node, start](Reply<ErrorCode> reply) { node.host().restart(test_partition(), start, std::move(reply)); });
}

io::Task<void> restart_and_wait_for_expiry(TestNode& node) {
  co_await follow_with_ten_records(node);
  ErrorCode error = co_await truncate(node, 10);
  CHECK(error == ErrorCode::none);
  error = co_await restart(node, 50);
  CHECK(error == ErrorCode::none);
  CHECK(node.host().counters().set_asides == 0);
  const std::int64_t week_ago = node.reactor().wall_now().ms - 604'800'000;
  const std::string expired = "/data/00000000000000000007.topic-0." + std::to_string(week_ago) + ".set-aside.log";
  const Slice batch = test_batch({"expired"});
  const auto written = co_await node.reactor().files().replace_file(expired, batch);
  CHECK(written.has_value());
  co_await pause(node, Duration::from_seconds(601));
  const SetAsideFiles files = co_await set_aside_files(node);
  CHECK(files == SetAsideFiles{{0, std::vector<std::string>(10, "old")}});
}

TEST_CASE("records below the leader's log start are set aside too, for seven days") {
  Rig rig;
  const TestNode& node = rig.start(restart_and_wait_for_expiry);
  rig.world.run_for(Duration::from_seconds(700));
  CHECK(node.tasks.size() == 0);
}

// Consumers ask whom they know, also a follower; and checkpoints are written at any time.
io::Task<void> read_for_a_while(TestNode& node) {
  for (int i = 0; i < 500; ++i) {
    const ReadOutcome read = co_await node.read(10);
    CHECK(read.error == ErrorCode::not_leader_or_follower);
    CHECK(node.host().positions().size() == 1);
    co_await pause(node, Duration::from_us(20));
  }
}

// The leader's log begins within a batch: its follower, which has nothing yet, begins where the batch does.
io::Task<void> begin_anew_further_back(TestNode& node) {
  co_await node.start(1, 0);
  assign(node, 2, 1);
  auto error = co_await restart(node, 10);
  CHECK(error == ErrorCode::none);
  co_await write_checkpoints(node);
  node.tasks.spawn(read_for_a_while(node));
  error = co_await restart(node, 7);
  CHECK(error == ErrorCode::none);
  CHECK(node.host().find(test_partition())->store().end() == 7);
}

io::Task<void> append_at_seven(TestNode& node) {
  co_await node.start(1, 5);
  auto outcome = co_await node.append(one_record("new"));
  CHECK(outcome.error == ErrorCode::none);
  CHECK(outcome.base_offset == 7);
}

Slice batch_at(Offset offset, Epoch epoch, const std::vector<std::string>& values) {
  const Slice batch = test_batch(values);
  std::vector<std::uint8_t> bytes(batch.view().begin(), batch.view().end());
  for (std::size_t i = 0; i < 8; ++i) bytes[i] = static_cast<std::uint8_t>(offset >> (56 - 8 * i));
  for (std::size_t i = 0; i < 4; ++i) bytes[12 + i] = static_cast<std::uint8_t>(epoch >> (24 - 8 * i));
  return Slice::copy_of(bytes);
}

// This node led and had a record that the next leader lacks. That leader wrote others in its place, and deleted them.
io::Task<void> keep_what_the_leader_deleted(TestNode& node) {
  co_await node.start(1, 0);
  for (int i = 0; i < 2; ++i) co_await node.append(one_record("old"));
  assign(node, 2, 1);
  Partition& partition = *node.host().find(test_partition());
  const Slice records = batch_at(1, 1, {"new", "new", "new"});
  LeaderResponse answer{.leader = 2, .leader_epoch = 1, .fetched_from = 2, .high_watermark = 4, .log_start = 1};
  CHECK(partition.copy(records.view(), answer).kind == CopyOutcome::Kind::corrupt);
  answer.log_start = 2;
  const CopyOutcome outcome = partition.copy(records.view(), answer);
  CHECK(outcome.kind == CopyOutcome::Kind::begins_before);
  CHECK(outcome.first == 1);
  const auto error = co_await restart(node, outcome.first);
  CHECK(error == ErrorCode::none);
  answer.fetched_from = 1;
  CHECK(partition.copy(records.view(), answer).kind == CopyOutcome::Kind::copied);
  CHECK(partition.store().end() == 4);
}

TEST_CASE("a follower whose records the leader has deleted begins where the leader's first batch does") {
  Rig rig;
  rig.run(keep_what_the_leader_deleted);
}

TEST_CASE("a follower's log that begins anew further back is opened again after a crash") {
  Rig rig;
  rig.run(begin_anew_further_back);
  rig.run(append_at_seven);
}

// The batch at offset 10 has a flipped bit in its base offset, which a compacted log takes for a gap.
template <Offset damaged_base>
io::Task<void> cut_before_last_batch(TestNode& node) {
  co_await follow_with_ten_records(node);
  Partition& partition = *node.host().find(test_partition());
  const Slice records = batch_at(damaged_base, 1, {"new"});
  const LeaderResponse answer{.leader = 2, .leader_epoch = 1, .fetched_from = 10, .high_watermark = 10, .log_start = 0};
  configs::TopicSettings compacted;
  compacted.cleanup_compact = true;
  node.host().configure(test_partition().topic_id, compacted);
  REQUIRE(partition.copy(records.view(), answer).kind == CopyOutcome::Kind::copied);
  co_await wait_until_synced(node);
  const ErrorCode error = co_await truncate(node, 15);
  CHECK(error == ErrorCode::none);
  CHECK(partition.store().end() == 10);
}

TEST_CASE("a follower that cuts a last batch behind a gap fetches the gap again") {
  Rig().run(cut_before_last_batch<10 + 64>);
  Rig().run(cut_before_last_batch<10 + (Offset{1} << 40)>);
}

io::Task<void> write_two_segments(TestNode& node) {
  co_await node.start(1, 0);
  LogStore& store = node.host().find(test_partition())->store();
  for (int i = 0; i < 12; ++i) {
    if (i == 10) {
      const bool rolled = co_await store.roll_at(10);
      REQUIRE(rolled);
    }
    (void)co_await node.append(one_record("old"));
  }
  co_await wait_until_synced(node);
  co_await write_checkpoints(node);
}

io::Task<void> cut_behind_bad_block(TestNode& node) {
  co_await node.start(1, 1);
  REQUIRE(disk_of(node).break_block("/data/topic-0/00000000000000000000.log", 0));
  assign(node, 2, 2);
  const ErrorCode error = co_await truncate(node, 11);
  CHECK(error == ErrorCode::none);
  const Partition* partition = node.host().find(test_partition());
  REQUIRE(partition != nullptr);
  CHECK(partition->store().end() == 11);
}

TEST_CASE("a bad block in an older segment does not keep a follower from cutting its last batch") {
  Rig rig;
  rig.run(write_two_segments);
  rig.run(cut_behind_bad_block);
}

io::Task<void> copy_compacted_log_again(TestNode& node) {
  co_await follow_with_ten_records(node);
  LogStore& store = node.host().find(test_partition())->store();
  assign(node, test_node_id, 2);
  for (Offset end = 10; end < 14; ++end) {
    const bool rolled = co_await store.roll_at(end);
    REQUIRE(rolled);
    (void)co_await node.append(one_record("old"));
  }
  co_await write_checkpoints(node);
  assign(node, 2, 3);
  configs::TopicSettings compacted;
  compacted.cleanup_compact = true;
  node.host().configure(test_partition().topic_id, compacted);
  auto restarted = restart(node, 0);
  while (node.host().find(test_partition())->kept_end() > 0) co_await pause(node, Duration::from_us(10));
  node.moving = true;  // tells the test
  const ErrorCode error = co_await std::move(restarted);
  CHECK(error == ErrorCode::none);
  CHECK(store.end() == 0);
  const SetAsideFiles files = co_await set_aside_files(node);
  CHECK(files == SetAsideFiles{{0, std::vector<std::string>(14, "old")}});
  assign(node, test_node_id, 4);
  CHECK_FALSE(node.host().find(test_partition())->leads());
  node.stopped = true;
}

io::Task<void> lead_only_with_all_records(TestNode& node) {
  co_await node.start(1, 5);
  const Partition& partition = *node.host().find(test_partition());
  REQUIRE(partition.online());
  CHECK(partition.store().start() == 0);
  CHECK((partition.store().end() == 14 || !partition.leads()));
  const Offset end = partition.store().end();
  CHECK(std::cmp_equal(partition.store().segments().count(), std::max<Offset>(end - 9, 1)));
}

TEST_CASE("a compacted log that is copied again is set aside, and never leads with a part of its records") {
  bool is_done = false;
  for (std::uint64_t seed = 1; !is_done; ++seed) {
    CAPTURE(seed);
    REQUIRE(seed < 1000);
    Rig rig(seed);
    const TestNode& node = rig.start(copy_compacted_log_again);
    while (!node.moving) rig.world.run_for(Duration::from_us(100));
    rig.world.run_for(Duration::from_us(static_cast<std::int64_t>(seed) * 200));
    is_done = node.stopped;
    rig.machine.power_cut();
    rig.machine.boot();
    rig.run(lead_only_with_all_records);
  }
}

io::Task<void> cut_near_the_reserve(TestNode& node) {
  co_await follow_with_ten_records(node);
  const auto owned = std::make_unique<DiskBudget>();  // a coroutine frame would not align it
  DiskBudget& budget = *owned;
  budget.set_floors({.producers = 1000});
  node.host().disk_activity(0).budget = &budget;
  for (const std::int64_t room : {100, 100'000}) {
    budget.set_free_bytes(1000 + room);
    const ErrorCode error = co_await truncate(node, 4);
    CHECK(error == (room == 100 ? ErrorCode::kafka_storage_error : ErrorCode::none));
    co_await pause(node, Duration::from_seconds(10));
  }
  CHECK(node.host().counters().set_asides == 1);
  node.host().disk_activity(0).budget = nullptr;
}

TEST_CASE("records are not set aside in the disk reserve") {
  Rig rig;
  rig.run(cut_near_the_reserve);
}

}  // namespace
}  // namespace highwater::engine
