// Starts after a clean stop that has noted its logs in the manifest.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "broker/engine/log/dirs/partial_stop.h"
#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/opening/open_log.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/replica_manager/replica_faults.h"
#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

using Values = std::vector<std::string>;

constexpr std::int32_t closed_log_count = 4;
constexpr BrokerEpoch stopped_epoch = 42;
const std::string first_closed_segment = "/data/topic-0/00000000000000000000.log";

// A start forgets the producers of old records.
Slice recent_idempotent_batch(TestNode& node, const std::string& value, std::int32_t sequence) {
  records::BatchOptions options;
  options.producer_id = 77;
  options.producer_epoch = 0;
  options.base_sequence = sequence;
  return test_batch({value}, node.reactor().wall_now().ms, options);
}

io::Task<void> start_in_epoch(TestNode& node, BrokerEpoch previous, Epoch leader_epoch) {
  node.previous = PreviousRegistration{previous, {test_directory_id, other_directory_id}, true};
  node.broker_epoch = previous + 1;
  node.host().set_eager_logs_max(0);
  co_await node.start(closed_log_count, leader_epoch);
  co_await node.directories().end_start(node.broker_epoch);
}

// The logs are too large to stay bare.
const std::string old_value(bare_log_bytes_max, 'o');

io::Task<void> write_and_stop(TestNode& node) {
  node.host().set_eager_logs_max(0);
  co_await node.start(closed_log_count, 0);
  co_await node.directories().end_start(stopped_epoch);
  for (std::int32_t index = 0; index < closed_log_count; ++index) {
    const auto appended = co_await node.append(recent_idempotent_batch(node, old_value, 0), Acks::all, index);
    REQUIRE(appended.error == ErrorCode::none);
  }
  co_await node.stop();
}

void run_after_stop(std::initializer_list<Script> scripts) {
  Rig rig;
  rig.run(write_and_stop);
  for (const Script script : scripts) rig.run(script);
}

const HostedPartition& replica_at(TestNode& node, std::int32_t index) {
  return node.host().hosted().at(test_partition(index));
}

std::ptrdiff_t deferred_count(TestNode& node) {
  return std::ranges::count(node.host().hosted().all(), HostedPartition::State::deferred,
                            [](const auto& entry) { return entry.second.state; });
}

io::Task<void> use_one_by_one(TestNode& node) {
  co_await start_in_epoch(node, stopped_epoch, 2);
  const OffsetResult end = co_await node.find(latest_timestamp, 0);
  CHECK(end.error == ErrorCode::none);
  CHECK(end.offset == 1);
  CHECK(end.leader_epoch == 2);
  REQUIRE(node.host().describe_logs().size() == closed_log_count);
  CHECK(node.host().describe_logs().front().size_bytes == disk_of(node).content(first_closed_segment)->size());
  CHECK(deferred_count(node) == 4);

  const auto read = co_await node.read(0, 0);
  CHECK(values_in(read) == Values{old_value});
  CHECK(deferred_count(node) == 3);
  const auto repeated = co_await node.append(recent_idempotent_batch(node, old_value, 0), Acks::all, 1);
  CHECK(repeated.error == ErrorCode::none);
  CHECK(replica_at(node, 1).partition->store().end() == 1);
  const Faults faults = co_await node.router().find_faults();
  REQUIRE(faults.replicas.size() == 2);
  CHECK(faults.replicas.front().fault == api::ReplicaFault::unchecked);

  node.host().open_deferred();
  while (!replica_at(node, 2).is_online() || !replica_at(node, 3).is_online())
    co_await pause(node, Duration::from_ms(1));
  const Faults none = co_await node.router().find_faults();
  CHECK(none.replicas.empty());
}

TEST_CASE("a deferred log is opened by its first use or in the background") { run_after_stop({use_one_by_one}); }

io::Task<void> append_to_each(TestNode& node, std::string value, std::vector<std::int32_t> indexes) {
  std::vector<AppendPart> parts;
  parts.reserve(indexes.size());
  for (const std::int32_t index : indexes) parts.push_back({test_partition(index), one_record(value)});
  AppendOptions options;
  options.deadline = node.reactor().now() + Duration::from_seconds(30);
  const auto outcomes = co_await node.router().append(std::move(parts), options);
  for (const AppendOutcome& outcome : outcomes) CHECK(outcome.error == ErrorCode::none);
}

io::Task<void> append_behind_waiting_request(TestNode& node) {
  co_await start_in_epoch(node, stopped_epoch, 2);
  (void)co_await node.read(0, 0);
  node.tasks.spawn(append_to_each(node, "first", {0, 1}));
  node.tasks.spawn(append_to_each(node, "second", {0}));
  while (replica_at(node, 0).partition->high_watermark() < 3) co_await pause(node, Duration::from_ms(1));
  const auto read = co_await node.read(0, 0);
  CHECK(values_in(read) == Values{old_value, "first", "second"});
}

TEST_CASE("an append does not overtake one that waits for another log") {
  run_after_stop({append_behind_waiting_request});
}

io::Task<void> append_while_opening_hangs(TestNode& node) {
  co_await start_in_epoch(node, stopped_epoch, 2);
  (void)co_await node.read(0, 0);
  // The opening has to write this file.
  REQUIRE(disk_of(node).remove("/data/topic-1/partition.metadata").has_value());
  disk_of(node).conditions().syncs_hang_under = "/data/topic-1";
  const auto given_up = co_await node.append(one_record("late"), Acks::all, 1);
  CHECK(given_up.error == ErrorCode::not_leader_or_follower);
  const auto unread = co_await node.read(0, 1);
  CHECK(unread.error == ErrorCode::not_leader_or_follower);
  disk_of(node).conditions().syncs_hang_under.clear();
  const auto appended = co_await node.append(one_record("new"), Acks::all, 1);
  CHECK(appended.error == ErrorCode::none);
}

TEST_CASE("a request does not wait for a log whose opening hangs") { run_after_stop({append_while_opening_hangs}); }

io::Task<void> read_one_and_write_another(TestNode& node) {
  co_await start_in_epoch(node, stopped_epoch, 2);
  (void)co_await node.read(0, 0);
  (void)co_await node.append(one_record("new"), Acks::all, 1);
  const auto epochs = disk_of(node).content("/data/topic-0/leader-epoch-checkpoint");
  // A replacement would fail, and the stop with it.
  REQUIRE(disk_of(node).make_directories("/data/topic-0/00000000000000000001.snapshot.tmp").has_value());
  co_await node.stop();
  CHECK(node.host().clean(0));
  CHECK(disk_of(node).content("/data/topic-0/leader-epoch-checkpoint") == epochs);
  CHECK(disk_of(node).content("/data/topic-1/leader-epoch-checkpoint") == "0\n2\n0 0\n2 1\n");
}

io::Task<void> find_all_ends(TestNode& node) {
  co_await start_in_epoch(node, stopped_epoch + 1, 4);
  for (std::int32_t index = 0; index < closed_log_count; ++index) {
    const OffsetResult end = co_await node.find(latest_timestamp, index);
    CHECK(end.offset == (index == 1 ? 2 : 1));
  }
  CHECK(deferred_count(node) == 4);
  CHECK(replica_at(node, 3).found.log->recovery_point == 1);
}

TEST_CASE("a stop writes only the logs that have changed, and notes all") {
  run_after_stop({read_one_and_write_another, find_all_ends});
}

io::Task<void> start_without_snapshot(TestNode& node) {
  const std::string snapshot = "/data/topic-0/00000000000000000001.snapshot";
  const auto good = disk_of(node).content(snapshot);
  REQUIRE(disk_of(node).put(snapshot, "junk"));
  co_await start_in_epoch(node, stopped_epoch, 2);
  (void)co_await node.read(0, 0);
  co_await node.stop();
  CHECK(disk_of(node).content(snapshot) == good);
}

TEST_CASE("a stop replaces the damaged snapshot of an unchanged log") { run_after_stop({start_without_snapshot}); }

io::Task<void> start_with_lost_files(TestNode& node) {
  REQUIRE(disk_of(node).put(first_closed_segment, ""));
  REQUIRE(disk_of(node).remove("/data/topic-1/00000000000000000000.log").has_value());
  const auto removed = co_await node.reactor().files().remove_tree("/data/topic-2");
  REQUIRE(removed.has_value());
  co_await start_in_epoch(node, stopped_epoch, 2);
  for (const std::int32_t index : {0, 1, 2}) CHECK(replica_at(node, index).is_suspect());
  CHECK(deferred_count(node) == 1);
}

TEST_CASE("an emptied or lost segment or folder is found by the start itself") {
  run_after_stop({start_with_lost_files});
}

io::Task<void> start_with_damage_of_same_size(TestNode& node) {
  io::sim::Disk& disk = disk_of(node);
  REQUIRE(disk.put(first_closed_segment, std::string(disk.content(first_closed_segment)->size(), '\x7f')));
  const std::string foreign = partition_metadata_text(Uuid::from_halves(0x7777, 0x9999));
  REQUIRE(disk.put("/data/topic-1/partition.metadata", foreign));
  REQUIRE(disk.put("/data/topic-2/highwater-suspect", "a reason"));
  REQUIRE(disk.remove("/data/topic-3/partition.metadata").has_value());
  co_await start_in_epoch(node, stopped_epoch, 2);
  CHECK(deferred_count(node) == 4);
  for (std::int32_t index = 0; index < closed_log_count; ++index) {
    const auto appended = co_await node.append(one_record("new"), Acks::all, index);
    CHECK(appended.error == (index == 3 ? ErrorCode::none : ErrorCode::kafka_storage_error));
  }
  const std::vector<MisplacedLog> reports = node.host().take_misplaced();
  CHECK(std::ranges::count(reports, true, &MisplacedLog::is_lost) == 3);
  node.host().remove(test_partition(1));
  (void)co_await node.host().settled();
  CHECK(disk.content("/data/topic-1/partition.metadata") == foreign);
}

TEST_CASE("other damage is found before the log takes a record") { run_after_stop({start_with_damage_of_same_size}); }

io::Task<void> start_after_other_program(TestNode& node) {
  REQUIRE(disk_of(node).put("/data/.kafka_cleanshutdown", clean_shutdown_text(stopped_epoch + 1)));
  co_await start_in_epoch(node, stopped_epoch + 1, 2);
  CHECK(deferred_count(node) == 0);
}

io::Task<void> start_with_other_checkpoint(TestNode& node) {
  REQUIRE(disk_of(node).put("/data/replication-offset-checkpoint", "0\n0\n"));
  co_await start_in_epoch(node, stopped_epoch, 2);
  CHECK(deferred_count(node) == 0);
}

io::Task<void> start_and_crash(TestNode& node) { co_await start_in_epoch(node, stopped_epoch, 2); }

io::Task<void> start_after_crash(TestNode& node) {
  co_await start_in_epoch(node, stopped_epoch + 1, 4);
  for (std::int32_t index = 0; index < closed_log_count; ++index) CHECK(replica_at(node, index).is_online());
}

TEST_CASE("nothing is deferred after another program, another checkpoint or a crash") {
  run_after_stop({start_after_other_program});
  run_after_stop({start_with_other_checkpoint});
  run_after_stop({start_and_crash, start_after_crash});
}

io::Task<void> start_without_manifest(TestNode& node) {
  REQUIRE(disk_of(node).remove("/data/highwater-replicas").has_value());
  co_await start_in_epoch(node, stopped_epoch + 1, 4);
  for (std::int32_t index = 0; index < closed_log_count; ++index) {
    CHECK(replica_at(node, index).is_online());
    CHECK(!replica_at(node, index).is_suspect());
  }
}

TEST_CASE("the loss of the manifest alone makes no unchanged log suspect") {
  run_after_stop({read_one_and_write_another, start_without_manifest});
}

io::Task<void> stop_with_refused_log(TestNode& node) {
  REQUIRE(disk_of(node).put(first_closed_segment, ""));
  co_await start_in_epoch(node, stopped_epoch, 2);
  REQUIRE(replica_at(node, 0).state == HostedPartition::State::failed);
  (void)co_await node.append(one_record("new"), Acks::all, 1);
  co_await node.stop();
  CHECK(!disk_of(node).content("/data/.kafka_cleanshutdown").has_value());
}

io::Task<Values> logs_to_recover(TestNode& node, BrokerEpoch previous) {
  PreviousRegistration registration{previous, {test_directory_id, other_directory_id}, true};
  const auto found = co_await node.directories().open(std::move(registration));
  REQUIRE(found.has_value());
  Values paths;
  for (const FoundLog& log : *found) {
    if (previous == stopped_epoch + 1) CHECK(log.ends == recovery::Ends::known);
    if (log.shutdown == Shutdown::unclean) paths.push_back(log.path);
  }
  co_return paths;
}

io::Task<void> recover_refused_only(TestNode& node) {
  const Values paths = co_await logs_to_recover(node, stopped_epoch + 1);
  CHECK(paths == Values{"/data/topic-0"});
}

template <BrokerEpoch Previous>
io::Task<void> recover_all(TestNode& node) {
  const Values paths = co_await logs_to_recover(node, Previous);
  CHECK(paths.size() == closed_log_count);
}

io::Task<void> serve_beside_refused_log(TestNode& node) {
  co_await start_in_epoch(node, stopped_epoch + 1, 4);
  CHECK(replica_at(node, 0).is_suspect());
  CHECK(deferred_count(node) == 3);
  const auto read = co_await node.read(1, 1);
  CHECK(values_in(read) == Values{"new"});
}

io::Task<void> lower_refused_log(TestNode& node) {
  io::FileSystem& files = node.reactor().files();
  const bool is_refused = co_await was_left_unopened(files, "/data", "topic-0");
  const bool is_other = co_await was_left_unopened(files, "/data", "topic-1");
  CHECK(is_refused);
  CHECK(!is_other);
  const std::string path = "/data/replication-offset-checkpoint";
  OffsetsByName offsets = *parse_offset_checkpoint(*disk_of(node).content(path));
  offsets.at({"topic", 0}) = 0;
  REQUIRE(disk_of(node).put(path, offset_checkpoint_text(offsets)));
}

io::Task<void> restate(TestNode& node) {
  const auto restated = co_await restate_stop(node.reactor().files(), "/data");
  CHECK(restated.has_value());
}

TEST_CASE("after a stop with a refused log only that one is recovered, also when its loss was accepted") {
  run_after_stop({stop_with_refused_log, recover_refused_only, serve_beside_refused_log});
  run_after_stop({stop_with_refused_log, lower_refused_log, restate, recover_refused_only});
}

// As accept-loss of 1.0.0 does.
io::Task<void> void_stop(TestNode& node) {
  const std::string path = "/data/highwater-replicas";
  REQUIRE(disk_of(node).put(path, *disk_of(node).content(path) + "stopped void\n"));
  co_return;
}

io::Task<void> damage_unopened_line(TestNode& node) {
  std::string text = *disk_of(node).content("/data/highwater-replicas");
  text.replace(text.find("unopened topic-0"), 16, "unopened topic-1");
  REQUIRE(disk_of(node).put("/data/highwater-replicas", text));
  co_return;
}

TEST_CASE("such a stop counts for nothing after another run, a change of the checkpoints or damage") {
  run_after_stop({stop_with_refused_log, recover_all<stopped_epoch + 2>});
  run_after_stop({stop_with_refused_log, serve_beside_refused_log, recover_all<stopped_epoch + 2>});
  for (const Script change : {lower_refused_log, void_stop, damage_unopened_line})
    run_after_stop({stop_with_refused_log, change, recover_all<stopped_epoch + 1>});
}

io::Task<void> write_small_logs(TestNode& node) {
  node.host().set_eager_logs_max(0);
  co_await node.start(closed_log_count, 0);
  co_await node.directories().end_start(stopped_epoch - 1);
  for (const std::int32_t index : {0, 1, 2})
    (void)co_await node.append(recent_idempotent_batch(node, "a", 0), Acks::all, index);
  node.broker_epoch = stopped_epoch - 1;
  co_await node.stop();
}

io::Task<void> extend_small_logs(TestNode& node) {
  co_await start_in_epoch(node, stopped_epoch - 1, 2);
  (void)co_await node.append(recent_idempotent_batch(node, "b", 1), Acks::all, 0);
  (void)co_await node.append(one_record(old_value), Acks::all, 1);
  co_await node.stop();
  for (const char* bare : {"/data/topic-0", "/data/topic-2", "/data/topic-3"})
    CHECK(disk_of(node).list(bare)->size() == 2);
  CHECK(disk_of(node).content("/data/topic-1/leader-epoch-checkpoint") == "0\n2\n0 0\n2 1\n");
}

io::Task<void> use_small_logs(TestNode& node) {
  const std::string path = "/data/topic-2/00000000000000000000.log";
  std::string flipped = *disk_of(node).content(path);
  flipped.back() ^= 1;
  REQUIRE(disk_of(node).put(path, flipped));
  co_await start_in_epoch(node, stopped_epoch, 4);
  const auto repeated = co_await node.append(recent_idempotent_batch(node, "b", 1), Acks::all, 0);
  CHECK(repeated.error == ErrorCode::none);
  const auto read = co_await node.read(0, 0);
  CHECK(values_in(read) == Values{"a", "b"});
  CHECK(replica_at(node, 0).partition->store().admission().epochs().checkpoint_text() == "0\n3\n0 0\n2 1\n4 2\n");
  const OffsetResult by_time = co_await node.find(1000, 0);
  CHECK(by_time.offset == 0);
  const auto refused = co_await node.read(0, 2);
  CHECK(refused.error == ErrorCode::kafka_storage_error);
  CHECK(disk_of(node).content(path) == flipped);
  const auto first = co_await node.append(one_record("first"), Acks::all, 3);
  CHECK(first.error == ErrorCode::none);
}

TEST_CASE("a small log stays bare, and is read whole for its epochs and producers") {
  Rig rig;
  for (const Script script : {write_small_logs, extend_small_logs, use_small_logs}) rig.run(script);
}

io::Task<void> start_with_peers(TestNode& node) {
  node.previous = PreviousRegistration{stopped_epoch, {test_directory_id, other_directory_id}, true};
  co_await node.open_directories();
  std::vector<Assignment> assignments;
  for (std::int32_t index = 0; index < closed_log_count; ++index) {
    Assignment& assignment = assignments.emplace_back(test_assignment(test_partition(index)));
    assignment.replicas = {test_node_id, 2};
    assignment.in_sync = {2};
    assignment.leader = 2;
    assignment.leader_epoch = 1;
  }
  assignments[1].in_sync = {test_node_id, 2};
  assignments[2].eligible = {test_node_id};
  assignments[3].leader = no_node;
  for (const Assignment& assignment : assignments) node.host().assign(assignment, {});
  (void)co_await node.host().settled();
  CHECK(deferred_count(node) == 1);
  CHECK(replica_at(node, 0).partition == nullptr);
  assignments[0].leader = no_node;
  node.host().assign(assignments[0], {});
  (void)co_await node.host().settled();
  CHECK(replica_at(node, 0).is_online());
}

TEST_CASE("a replica with peers is opened as soon as it could be elected") { run_after_stop({start_with_peers}); }

io::Task<void> remove_unopened(TestNode& node) {
  co_await start_in_epoch(node, stopped_epoch, 2);
  const std::string foreign = partition_metadata_text(Uuid::from_halves(0x7777, 0x9999));
  REQUIRE(disk_of(node).put("/data/topic-1/partition.metadata", foreign));
  node.host().remove(test_partition(0));
  node.host().remove(test_partition(1));
  (void)co_await node.host().settled();
  CHECK(!disk_of(node).content(first_closed_segment).has_value());
  CHECK(disk_of(node).content("/data/topic-1/partition.metadata") == foreign);
  const OffsetResult end = co_await node.find(latest_timestamp, 0);
  CHECK(end.error == ErrorCode::not_leader_or_follower);
  node.host().open_deferred();
  co_await node.stop();
  CHECK(node.host().clean(0));
}

TEST_CASE("a deferred log is removed without being opened, unless its folder is that of another topic") {
  run_after_stop({remove_unopened});
}

}  // namespace
}  // namespace highwater::engine
