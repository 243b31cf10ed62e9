// What a log costs while nobody uses it, and what must still reach it.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

constexpr std::int32_t log_count = 200;

configs::TopicSettings never_synced() {
  configs::TopicSettings settings;
  settings.durability = configs::Durability::page_cache;
  return settings;
}

void run_for_minutes(Script script, const configs::TopicSettings& settings = {}) {
  Rig rig(1, settings);
  const TestNode& node = rig.start(script);
  for (int i = 0; i < 600 && node.tasks.size() != 0; ++i) rig.world.run_for(Duration::from_seconds(1));
  CHECK(node.tasks.size() == 0);
}

io::Task<void> write_one(TestNode& node, std::int32_t index, std::int64_t timestamp = 1000) {
  const auto outcome = co_await node.append(one_record("value", timestamp), Acks::all, index);
  CHECK(outcome.error == ErrorCode::none);
}

io::Task<void> one_busy_log_among_many(TestNode& node) {
  co_await node.start(log_count, 0);
  for (std::int32_t index = 0; index < log_count; ++index) co_await write_one(node, index);
  CHECK(node.host().counters().open_files == log_count);
  for (int second = 0; second < 15; ++second) {
    co_await write_one(node, 0);
    co_await pause(node, Duration::from_seconds(1));
  }
  CHECK(node.host().counters().open_files == 1);
  co_await write_one(node, 7);
  const auto read = co_await node.read(0, 7);
  CHECK(values_in(read).size() == 2);
  CHECK(node.host().counters().open_files == 2);
  co_await node.stop();
}

TEST_CASE("only logs that are in use keep their files open") { run_for_minutes(one_busy_log_among_many); }

io::Task<void> idle_with_unsynced_writes(TestNode& node) {
  co_await node.start(1, 0);
  co_await write_one(node, 0);
  co_await pause(node, Duration::from_seconds(80));
  CHECK(node.host().counters().open_files == 1);
  CHECK(node.host().counters().store.syncs == 0);
  co_await pause(node, Duration::from_seconds(40));
  CHECK(node.host().counters().open_files == 0);
  CHECK(node.host().counters().store.syncs == 1);
  co_await node.stop();
}

TEST_CASE("an idle file is synced before it is closed") { run_for_minutes(idle_with_unsynced_writes, never_synced()); }

// A truncation can make it the active segment.
io::Task<void> idle_rewritten_segment(TestNode& node) {
  co_await node.start(1, 0);
  const auto segment = node.host().find(test_partition())->store().editor().make_segment(0);
  const bool is_open = (co_await segment->log.use()).has_value();
  REQUIRE(is_open);
  segment->written = 1;
  co_await pause(node, Duration::from_seconds(20));
  CHECK(segment->log.if_open() != nullptr);
  segment->synced = 1;
  co_await pause(node, Duration::from_seconds(20));
  CHECK(segment->log.if_open() == nullptr);
  co_await node.stop();
}

TEST_CASE("a repaired or compacted segment stays open too until it is synced") {
  run_for_minutes(idle_rewritten_segment);
}

io::Task<void> idle_on_failing_disk(TestNode& node) {
  co_await node.start(1, 0);
  co_await write_one(node, 0);
  disk_of(node).conditions().sync_error_ppm = 1'000'000;
  co_await pause(node, Duration::from_seconds(120));
  CHECK(node.host().counters().store.fenced == 1);
  CHECK(node.host().counters().open_files == 0);
}

TEST_CASE("a failed write-back of an idle file fences its log") {
  run_for_minutes(idle_on_failing_disk, never_synced());
}

io::Task<void> expire_while_idle(TestNode& node) {
  co_await node.start(1, 0);
  co_await write_one(node, 0, node.reactor().wall_now().ms);
  const LogStore& store = node.host().find(test_partition())->store();
  co_await pause(node, Duration::from_seconds(50));
  CHECK(node.host().counters().open_files == 0);
  CHECK(store.start() == 0);
  co_await pause(node, Duration::from_seconds(20));
  CHECK(store.start() == 1);
  co_await node.stop();
}

TEST_CASE("retention reaches a log whose files are closed") {
  configs::TopicSettings settings;
  settings.retention_ms = 60'000;
  run_for_minutes(expire_while_idle, settings);
}

io::Task<void> compact_while_idle(TestNode& node) {
  co_await node.start(2, 0);
  for (int i = 0; i < 4; ++i) {
    records::BatchBuilder builder(records::BatchOptions{});
    records::NewRecord record;
    record.timestamp = 1000;
    record.key = record.value = records::Nullable::of(as_bytes(std::string_view("the same")));
    builder.append(record);
    const auto outcome = co_await node.append(Slice::copy_of(builder.finish()));
    CHECK(outcome.error == ErrorCode::none);
  }
  co_await pause(node, Duration::from_seconds(15));
  CHECK(node.host().counters().open_files == 0);
  CHECK(node.host().hosted().compacted().empty());

  configs::TopicSettings settings = node.host().hosted().at(test_partition()).settings;
  settings.cleanup_compact = true;
  node.host().configure(test_partition().topic_id, settings);
  co_await pause(node, Duration::from_seconds(60));
  const auto read = co_await node.read(0);
  CHECK(read.error == ErrorCode::none);
  CHECK(node.host().find(test_partition())->compacted_to == 3);

  node.host().remove(test_partition(1));
  co_await node.host().settled();
  CHECK(node.host().hosted().compacted().size() == 1);
  co_await node.stop();
}

TEST_CASE("an idle log is compacted once its topic asks for that") {
  configs::TopicSettings settings;
  settings.segment_bytes = 100;
  run_for_minutes(compact_while_idle, settings);
}

OffsetsByName stored_high_watermarks(TestNode& node) {
  const auto text = disk_of(node).content("/data/replication-offset-checkpoint");
  return parse_offset_checkpoint(text.value_or("missing")).value_or(OffsetsByName{});
}

io::Task<void> checkpoint_changes(TestNode& node) {
  co_await node.start(log_count, 0);
  co_await write_one(node, 3);
  HostedPartitions& hosted = node.host().hosted();
  CHECK(!hosted.take_changed().has_value());
  std::vector<LogPosition> positions = node.host().positions();
  auto written = co_await node.directories().checkpoints(0).write_high_watermarks(positions);
  CHECK(written.has_value());

  co_await write_one(node, 7);
  co_await write_one(node, 7);
  positions = hosted.take_changed().value_or(std::vector<LogPosition>{});
  CHECK(positions.size() == 1);
  written = co_await node.directories().checkpoints(0).update_high_watermarks(positions);
  CHECK(written.has_value());
  OffsetsByName stored = stored_high_watermarks(node);
  CHECK(stored.size() == log_count);
  CHECK(stored[{"topic", 3}] == 1);
  CHECK(stored[{"topic", 7}] == 2);
  const auto unchanged = hosted.take_changed();
  CHECK((unchanged.has_value() && unchanged->empty()));

  node.host().remove(test_partition(3));
  co_await node.host().settled();
  CHECK(!hosted.take_changed().has_value());
  positions = node.host().positions();
  written = co_await node.directories().checkpoints(0).write_high_watermarks(positions);
  CHECK(written.has_value());
  stored = stored_high_watermarks(node);
  CHECK(stored.size() == log_count - 1);
  CHECK(!stored.contains({"topic", 3}));
  co_await node.stop();
}

TEST_CASE("a checkpoint of high watermarks looks only at the logs that have changed") {
  run_for_minutes(checkpoint_changes);
}

}  // namespace
}  // namespace highwater::engine
