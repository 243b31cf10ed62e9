// From a log into remote storage, and back into a follower's history, a repaired segment or lost epochs.
#include <doctest/doctest.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/retention/tiered_log.h"
#include "broker/engine/remote/copies/test_uploader.h"
#include "broker/engine/test_node/test_rig.h"
#include "broker/machines/log/producer_snapshot.h"
#include "broker/recovery/repair/segment_repair.h"
#include "common/protocol/records/control_records.h"

namespace highwater::engine {
namespace {

using Until = RemoteCopies::HistoryQuery::Until;

constexpr ProducerId aborter = 5;

configs::TopicSettings tiered() {
  configs::TopicSettings settings;
  settings.segment_bytes = 5000;
  settings.index_interval_bytes = 1000;
  settings.retention_ms = -1;
  settings.remote_storage = true;
  return settings;
}

std::string file_at(Offset base, std::string_view kind) { return "/data/topic-0/" + offset_file_name(base, kind); }
LogStore& log_of(TestNode& node) { return node.host().find(test_partition())->store(); }

io::Task<void> lead_in(TestNode& node, Epoch epoch, configs::TopicSettings settings = tiered()) {
  Assignment assignment = test_assignment(test_partition());
  assignment.leader_epoch = epoch;
  node.host().assign(std::move(assignment), settings);
  co_await node.router().settled();
}

// Segments begin at 0, 4, 8, 13 and 17. Epoch 2 begins at 6. A transaction writes offset 2 and is aborted at 9. The
// other records are from producer 77, with their offsets as timestamps.
io::Task<void> write_log(TestNode& node) {
  co_await node.start(1, 0);
  for (std::int32_t offset = 0, sequence = 0; offset < 20; ++offset) {
    if (offset == 6) co_await lead_in(node, 2);
    records::BatchOptions options{.producer_id = aborter, .producer_epoch = 0, .transactional = true};
    std::vector<AppendPart> parts{{test_partition(), {}, {.verification = Verification::waived}}};
    if (offset == 9) {
      parts[0].records = Slice::copy_of(records::end_txn_batch(options, records::ControlType::abort, 0, 9));
      parts[0].right.origin = records::AppendOrigin::coordinator;
    } else {
      options.base_sequence = 0;
      if (offset != 2) options = {.producer_id = 77, .producer_epoch = 0, .base_sequence = sequence++};
      parts[0].records = test_batch({std::string(1000, 'x')}, node.reactor().wall_now().ms + offset, options);
    }
    const auto outcomes = co_await node.router().append(std::move(parts), AppendOptions());
    REQUIRE(outcomes.front().error == ErrorCode::none);
  }
  REQUIRE(log_of(node).segments().closed_at(9)->end == 13);
}

struct Tiered {
  explicit Tiered(TestNode& node) : remote(machine_of(node).world()), uploader(node, remote) {}
  TestRemote remote;
  TestUploader uploader;
};

io::Task<void> prepare_without_files(TestNode& node) {
  co_await write_log(node);
  UploadSources sources(node.reactor(), node.host().hosted());
  io::sim::Disk& disk = disk_of(node);
  const auto offsets = disk.content(file_at(8, suffix::index));
  const auto times = disk.content(file_at(8, suffix::time_index));
  const auto aborted = disk.content(file_at(8, suffix::txn_index));
  const auto producers = disk.content(file_at(13, suffix::snapshot));
  for (int round = 0; round < 2; ++round) {
    const auto source = co_await sources.prepare(test_partition(), 9);
    REQUIRE(source.has_value());
    CHECK(source->span.base == 8);
    CHECK(source->epochs == std::vector<log::EpochEntry>{{2, 8}});
    CHECK(as_text(source->leader_epochs.view()) == "0\n2\n0 0\n2 6\n");
    CHECK(as_text(source->offset_index.view()) == offsets);
    CHECK(as_text(source->time_index.view()) == times);
    CHECK(as_text(source->transaction_index.value().view()) == aborted);
    CHECK(as_text(source->producer_snapshot.view()) == producers);
    for (const std::string_view kind : {suffix::index, suffix::time_index, suffix::txn_index, suffix::snapshot})
      for (const Offset base : {4, 8, 13}) disk.put(file_at(base, kind), "damaged");
  }
  const auto first = co_await sources.prepare(test_partition(), 0);
  CHECK_FALSE(first.value().transaction_index.has_value());
  const auto active = co_await sources.prepare(test_partition(), 17);
  CHECK_FALSE(active.has_value());
}

// KAFKA-17801
TEST_CASE("an upload gets the right indexes and snapshot even if their files are damaged") {
  Rig(1, tiered()).run(prepare_without_files);
}

struct Suspects final : DamageListener {
  void on_suspect(const TopicPartition& /*partition*/, Offset segment) override { last = segment; }
  Offset last = no_offset;
};

io::Task<RepairResult> repair_segment(TestNode& node, Offset base) {
  SegmentTargets targets(node.reactor(), node.host().hosted());
  const metadata::ImageHandle image = std::make_shared<const metadata::MetadataImage>();
  PeerReader peers(node.reactor(), image, {});
  const SegmentTarget target =
      targets.of_open_log(*targets.find_online(test_partition()), *log_of(node).segments().find(base));
  ScanObserver observer;
  auto damage = co_await targets.find_damage(target, observer);
  REQUIRE_FALSE(damage.value().empty());
  SegmentRepair repair(node.reactor(), targets, peers, target);
  auto result = co_await repair.run(std::move(*damage));
  co_return result;
}

io::Task<void> repair_from_remote(TestNode& node) {
  co_await write_log(node);
  Tiered tier(node);
  const std::string path = file_at(4, suffix::log);
  const auto sound = disk_of(node).content(path);
  Suspects suspects;
  node.host().hosted().set_damage_listener(&suspects);
  disk_of(node).flip_bit(path, 2500, 0);
  co_await tier.uploader.upload_all();
  node.host().hosted().set_damage_listener(nullptr);
  CHECK(log_of(node).tiered().uploaded_end() == 4);
  CHECK(suspects.last == 4);
  RepairResult result = co_await repair_segment(node, 4);
  CHECK(result.outcome == RepairResult::Outcome::no_good_copy);
  CHECK(result.problem == "remote storage: __remote_log_metadata lists no segment with offset 6");

  disk_of(node).flip_bit(path, 2500, 0);
  co_await tier.uploader.upload_all();
  CHECK(log_of(node).tiered().uploaded_end() == 17);
  disk_of(node).flip_bit(path, 2500, 0);
  const std::string key = main_path({"topic", test_partition(), 4, Uuid::from_halves(1, 2), ""}) + ".log";
  tier.remote.bucket.damage(key, 2600);
  result = co_await repair_segment(node, 4);
  CHECK(result.outcome == RepairResult::Outcome::no_good_copy);
  CHECK(result.problem.contains(key));

  tier.remote.bucket.objects().at(key) = Slice::copy_of(as_bytes(*sound));
  result = co_await repair_segment(node, 4);
  CHECK(result.outcome == RepairResult::Outcome::replaced);
  CHECK(disk_of(node).content(path) == sound);
}

TEST_CASE("a damaged segment is not uploaded, and an uploaded one is repaired from remote storage") {
  Rig(1, tiered()).run(repair_from_remote);
}

// The offset of producer 77's last batch, and where the aborter's open transaction begins.
std::pair<Offset, Offset> producers_in(const RemoteHistory& history) {
  log::ProducerTable table;
  REQUIRE(log::load_snapshot(history.producers.view(), history.end, {}, 0, table).has_value());
  return {table.find(77)->last_offset(), table.first_undecided_offset().value_or(no_offset)};
}

io::Task<Result<RemoteHistory>> history_until(TestNode& node, Offset end, Epoch epoch, Until until) {
  return node.host().hosted().remote_copies()->read_history({test_partition(), 0, end, epoch, until});
}

io::Task<void> read_histories(TestNode& node) {
  co_await write_log(node);
  Tiered tier(node);
  co_await tier.uploader.upload_all();
  auto history = co_await history_until(node, 6, 0, Until::segment_end);
  CHECK(history.value().end == 8);
  CHECK(history->epochs.checkpoint_text() == "0\n2\n0 0\n2 6\n");
  CHECK(producers_in(*history) == std::pair<Offset, Offset>(7, 2));
  history = co_await history_until(node, 6, 0, Until::end);
  CHECK(history.value().end == 6);
  CHECK(history->epochs.checkpoint_text() == "0\n1\n0 0\n");
  CHECK(producers_in(*history) == std::pair<Offset, Offset>(5, 2));
  history = co_await history_until(node, 2, 0, Until::end);
  CHECK(producers_in(history.value()) == std::pair<Offset, Offset>(1, no_offset));
  history = co_await history_until(node, 11, 2, Until::end);
  CHECK(producers_in(history.value()) == std::pair<Offset, Offset>(10, no_offset));
  history = co_await history_until(node, 11, 1, Until::end);
  CHECK(history.error().text == "__remote_log_metadata lists no segment with offset 10");
}

// KAFKA-15241
TEST_CASE("a follower can continue at any remote offset of the leader's history") {
  Rig(1, tiered()).run(read_histories);
}

io::Task<void> restore_snapshot(TestNode& node) {
  co_await write_log(node);
  Tiered tier(node);
  co_await tier.uploader.upload_all();
  TieredLog& tiered_log = log_of(node).tiered();
  const bool is_dropped = co_await tiered_log.drop_local(4);
  REQUIRE(is_dropped);
  co_await log_of(node).remove_below_start();
  const std::string path = file_at(4, suffix::snapshot);
  const auto sound = disk_of(node).content(path);
  REQUIRE(disk_of(node).erase(path));
  tier.remote.bucket.set_script([](io::sim::ObjectOperation, std::string_view) { return io::sim::ObjectFault::fail; });
  auto source = co_await tier.uploader.sources.prepare(test_partition(), 8);
  CHECK(source.error().text.starts_with(path));
  co_await pause(node, Duration::from_seconds(5));
  CHECK_FALSE(disk_of(node).content(path).has_value());

  tier.remote.bucket.set_script([](io::sim::ObjectOperation, std::string_view) { return io::sim::ObjectFault::none; });
  co_await pause(node, Duration::from_seconds(5));
  CHECK(disk_of(node).content(path) == sound);
  source = co_await tier.uploader.sources.prepare(test_partition(), 8);
  CHECK(source.value().transaction_index.has_value());
}

TEST_CASE("uploads wait until the lost snapshot at the local start has come back from remote storage") {
  Rig(1, tiered()).run(restore_snapshot);
}

void set_fault(Tiered& tier, io::sim::ObjectFault fault) {
  tier.remote.bucket.set_script([fault](io::sim::ObjectOperation, std::string_view) { return fault; });
}

// As a start finds a replica that Apache Kafka has built from `first` on (KAFKA-14467).
io::Task<void> empty_first_snapshot(TestNode& node, Tiered& tier, Offset first) {
  co_await tier.uploader.upload_all();
  TieredLog& log = log_of(node).tiered();
  const bool is_dropped = co_await log.drop_local(first);
  REQUIRE(is_dropped);
  co_await log_of(node).remove_below_start();
  const std::vector<std::uint8_t> empty = log::encode_snapshot(log::ProducerTable());
  disk_of(node).put(file_at(first, suffix::snapshot), std::string(as_text(empty)));
  log.set_empty_snapshot(TieredLog::Snapshot::unconfirmed);
  log.distrust_remote_aborts();
}

io::Task<void> restore_empty_snapshot(TestNode& node) {
  co_await write_log(node);
  Tiered tier(node);
  const std::string path = file_at(8, suffix::snapshot);
  const auto sound = disk_of(node).content(path);
  const auto aborted = disk_of(node).content(file_at(8, suffix::txn_index));
  co_await empty_first_snapshot(node, tier, 8);
  set_fault(tier, io::sim::ObjectFault::fail);
  auto source = co_await tier.uploader.sources.prepare(test_partition(), 8);
  CHECK(source.error().text.contains("cannot be compared"));
  set_fault(tier, io::sim::ObjectFault::none);
  source = co_await tier.uploader.sources.prepare(test_partition(), 8);
  CHECK(source.error().text.starts_with(path + " lacks an open transaction"));
  co_await pause(node, Duration::from_seconds(5));
  CHECK(disk_of(node).content(path) == sound);
  source = co_await tier.uploader.sources.prepare(test_partition(), 8);
  CHECK(as_text(source.value().transaction_index.value().view()) == aborted);
}

TEST_CASE("uploads wait until an empty snapshot inside a transaction has been replaced by the store's") {
  Rig(1, tiered()).run(restore_empty_snapshot);
}

enum class Stored : std::uint8_t { same_boundary, earlier_boundary, missing };

// No transaction is open at 13, but one is at 8.
template <Stored Case>
io::Task<void> confirm_empty_snapshot(TestNode& node) {
  co_await write_log(node);
  Tiered tier(node);
  co_await empty_first_snapshot(node, tier, 13);
  const auto empty = disk_of(node).content(file_at(13, suffix::snapshot));
  if (Case == Stored::missing) tier.remote.bucket.objects().clear();
  if (Case == Stored::earlier_boundary) {
    // The leader's segment goes on beyond the local start of this replica.
    tiering::RemoteSegment longer = *tier.remote.index.find(Uuid::from_halves(1, 3));
    longer.last_offset = 14;
    tiering::SegmentIndex index;
    for (tiering::RemoteSegment segment :
         {*tier.remote.index.find(Uuid::from_halves(1, 1)), *tier.remote.index.find(Uuid::from_halves(1, 2)), longer}) {
      segment.state = tiering::SegmentState::copy_started;
      REQUIRE(index.add(segment));
      REQUIRE(index.update({.id = segment.id, .custom_metadata = {}}));
    }
    tier.remote.index = std::move(index);
  }
  auto source = co_await tier.uploader.sources.prepare(test_partition(), 13);
  CHECK(source.has_value());
  set_fault(tier, io::sim::ObjectFault::fail);
  const bool is_dropped = co_await log_of(node).tiered().drop_local(17);
  CHECK(is_dropped);
  CHECK(disk_of(node).content(file_at(13, suffix::snapshot)) == empty);
}

TEST_CASE("an empty snapshot outside a transaction is confirmed by the first upload, which does not wait") {
  Rig(1, tiered()).run(confirm_empty_snapshot<Stored::same_boundary>);
  Rig(1, tiered()).run(confirm_empty_snapshot<Stored::earlier_boundary>);
  Rig(1, tiered()).run(confirm_empty_snapshot<Stored::missing>);
}

// As Apache Kafka leaves a log whose epoch file was lost.
io::Task<void> restart_without_epochs(TestNode& node, Offset local_start) {
  Assignment following = test_assignment(test_partition());
  following.leader = 2;
  following.leader_epoch = 3;
  node.host().assign(std::move(following), tiered());
  auto restarted = node.cores().call<ErrorCode>(0, 0, [&node, local_start](Reply<ErrorCode> reply) {
    node.host().restart(test_partition(), RemoteHistory{0, local_start}, std::move(reply));
  });
  const ErrorCode error = co_await std::move(restarted);
  REQUIRE(error == ErrorCode::none);
  co_await lead_in(node, 4);
  REQUIRE(log_of(node).tiered().lacks_remote_epochs());
  co_await pause(node, Duration::from_seconds(3));
}

io::Task<void> restore_epochs(TestNode& node) {
  co_await write_log(node);
  Tiered tier(node);
  co_await tier.uploader.upload_all();
  co_await restart_without_epochs(node, 13);
  CHECK(log_of(node).admission().epochs().checkpoint_text() == "0\n3\n0 0\n2 6\n4 13\n");
  CHECK(log_of(node).start() == 0);
}

io::Task<void> keep_start_before_gap(TestNode& node) {
  co_await write_log(node);
  Tiered tier(node);
  co_await tier.uploader.upload_all();
  co_await restart_without_epochs(node, 20);
  CHECK(log_of(node).start() == 0);
}

io::Task<void> correct_start(TestNode& node) {
  co_await write_log(node);
  const Tiered tier(node);
  co_await restart_without_epochs(node, 13);
  CHECK(log_of(node).start() == 13);
}

TEST_CASE("lost epochs come back from remote storage, and the start moves only if nothing is there") {
  Rig(1, tiered()).run(restore_epochs);
  Rig(1, tiered()).run(keep_start_before_gap);
  Rig(1, tiered()).run(correct_start);
}

}  // namespace
}  // namespace highwater::engine
