// Retention of tiered logs. The tests say what is uploaded.
#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/test_node/test_rig.h"
#include "common/foundation/base/random.h"

namespace highwater::engine {
namespace {

constexpr Duration initial_delay = Duration::from_seconds(31);
constexpr Duration one_check = Duration::from_seconds(6);

// For ten segments of four records.
configs::TopicSettings tiered() {
  configs::TopicSettings settings;
  settings.segment_bytes = 5000;
  settings.retention_ms = -1;
  settings.retention_bytes = 100'000;
  settings.local_retention_bytes = 5000;
  settings.file_delete_delay_ms = 1000;
  settings.remote_storage = true;
  return settings;
}

LogStore& tiered_log(TestNode& node) { return node.host().find(test_partition())->store(); }

std::pair<Offset, Offset> starts_of(TestNode& node) {
  return {tiered_log(node).start(), tiered_log(node).local_start()};
}

void reconfigure(TestNode& node, const configs::TopicSettings& settings) {
  node.host().configure(test_partition().topic_id, settings);
}

io::Task<void> fill_ten_segments(TestNode& node) {
  co_await node.start(1, 0);
  for (int i = 0; i < 40; ++i) {
    const AppendOutcome outcome = co_await node.append(one_record(std::string(1000, 'x')));
    REQUIRE(outcome.error == ErrorCode::none);
  }
}

io::Task<void> upload_until(TestNode& node, Offset end) {
  tiered_log(node).tiered().set_uploaded_end(end);
  co_await pause(node, one_check);
}

io::Task<void> drop_five_segments(TestNode& node) {
  co_await fill_ten_segments(node);
  co_await pause(node, initial_delay);
  CHECK(tiered_log(node).segments().count() == 10);
  co_await upload_until(node, 22);
  CHECK(starts_of(node) == std::pair<Offset, Offset>(0, 20));
  CHECK(tiered_log(node).segments().count() == 5);
}

io::Task<void> drop_all_that_is_due(TestNode& node) {
  co_await drop_five_segments(node);
  co_await upload_until(node, 36);
  CHECK(starts_of(node) == std::pair<Offset, Offset>(0, 32));
  CHECK(tiered_log(node).segments().closed_at(0)->base == 32);
  CHECK_FALSE(tiered_log(node).segments().closed_at(36).has_value());
  CHECK(tiered_log(node).segments().backlog_from(33).closed_segments == 1);
  CHECK(tiered_log(node).segments().backlog_from(36).closed_bytes == 0);
  co_await node.stop();
}

TEST_CASE("local retention removes only uploaded segments, and the start is checkpointed even at zero") {
  Rig rig(1, tiered());
  rig.run(drop_all_that_is_due);
  CHECK(rig.machine.disk().content("/data/log-start-offset-checkpoint") == "0\n1\ntopic 0 0\n");
}

io::Task<void> upload_everything(TestNode& node) {
  co_await fill_ten_segments(node);
  tiered_log(node).tiered().set_uploaded_end(36);
}

io::Task<void> lead_again(TestNode& node) {
  co_await node.start(1, 1);
  REQUIRE(node.host().find(test_partition())->leads());
  const OffsetResult earliest = co_await node.find(earliest_timestamp);
  CHECK(earliest.offset == 0);
  CHECK(earliest.leader_epoch == 0);
  const Offset local_start = tiered_log(node).local_start();
  CHECK((local_start == 0 || local_start == 32));
  CHECK(tiered_log(node).first_segment_base() == local_start);
  const ReadOutcome read = co_await node.read(local_start);
  CHECK(values_in(read).size() == 4);
  CHECK(tiered_log(node).end() == 40);
}

// KAFKA-15351, KAFKA-16146
TEST_CASE("a power cut during local retention and an election leave the start where it was") {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    Rig rig(seed, tiered());
    rig.start(upload_everything);
    rig.world.run_for(Duration::from_seconds(30) + Duration::from_us(Random(seed).between(0, 20'000)));
    rig.machine.power_cut();
    rig.machine.boot();
    rig.run(lead_again);
  }
}

io::Task<void> expire_active_segment(TestNode& node) {
  co_await node.start(1, 0);
  co_await node.append(one_record("old"));
  co_await pause(node, initial_delay);
  CHECK(tiered_log(node).segments().closed_at(0)->end == 1);
  co_await pause(node, one_check);
  CHECK(tiered_log(node).segments().count() == 2);
  co_await upload_until(node, 1);
  CHECK(starts_of(node) == std::pair<Offset, Offset>(0, 1));
  CHECK(tiered_log(node).segments().size_bytes() == 0);
}

TEST_CASE("an expired active segment is rolled, and stays until it is uploaded") {
  configs::TopicSettings settings = tiered();
  settings.local_retention_ms = 1000;
  Rig(1, settings).run(expire_active_segment);
}

io::Task<void> expire_without_uploads(TestNode& node) {
  co_await fill_ten_segments(node);
  configs::TopicSettings settings = tiered();
  settings.retention_bytes = 15'000;
  reconfigure(node, settings);
  co_await pause(node, initial_delay);
  CHECK(starts_of(node) == std::pair<Offset, Offset>(24, 24));
  settings.retention_ms = 1000;
  reconfigure(node, settings);
  co_await pause(node, one_check);
  CHECK(starts_of(node) == std::pair<Offset, Offset>(40, 40));
  CHECK(tiered_log(node).segments().size_bytes() == 0);
}

// KAFKA-19952
TEST_CASE("records beyond the total retention go without an upload") { Rig(1, tiered()).run(expire_without_uploads); }

io::Task<void> delete_before(TestNode& node, Offset offset) {
  std::vector<DeleteQuery> queries{{test_partition(), offset}};
  const auto results = co_await node.router().delete_records(std::move(queries));
  CHECK(results.front().log_start == offset);
  co_await pause(node, one_check);
}

io::Task<void> expire_behind_remote_records(TestNode& node) {
  co_await drop_five_segments(node);
  configs::TopicSettings settings = tiered();
  settings.retention_ms = 1000;
  reconfigure(node, settings);
  co_await pause(node, one_check);
  CHECK(starts_of(node) == std::pair<Offset, Offset>(0, 20));
  co_await delete_before(node, 22);  // as the retention of remote segments does
  CHECK(starts_of(node) == std::pair<Offset, Offset>(40, 40));
}

TEST_CASE("local records expire only after the remote ones") { Rig(1, tiered()).run(expire_behind_remote_records); }

io::Task<void> delete_in_both_tiers(TestNode& node) {
  co_await drop_five_segments(node);
  co_await delete_before(node, 6);
  CHECK(starts_of(node) == std::pair<Offset, Offset>(6, 20));
  co_await delete_before(node, 29);
  CHECK(starts_of(node) == std::pair<Offset, Offset>(29, 29));
  CHECK(tiered_log(node).first_segment_base() == 28);
  CHECK(tiered_log(node).segments().closed_at(22)->base == 28);
}

io::Task<void> find_deleted(TestNode& node) {
  co_await node.start(1, 1);
  CHECK(starts_of(node) == std::pair<Offset, Offset>(29, 29));
}

// RP #26052
TEST_CASE("DeleteRecords removes segments that were never uploaded, and leaves the next one to upload") {
  Rig rig(1, tiered());
  rig.run(delete_in_both_tiers);
  rig.run(find_deleted);
}

io::Task<void> disable_and_enable(TestNode& node) {
  co_await drop_five_segments(node);
  configs::TopicSettings plain = tiered();
  plain.remote_storage = false;
  reconfigure(node, plain);
  CHECK(starts_of(node) == std::pair<Offset, Offset>(20, 20));
  reconfigure(node, tiered());
  CHECK_FALSE(tiered_log(node).tiered().uploaded_end().has_value());
  co_await pause(node, one_check);
}

io::Task<void> find_disabled(TestNode& node) {
  co_await node.start(1, 1);
  CHECK(starts_of(node) == std::pair<Offset, Offset>(20, 20));
}

TEST_CASE("disabling remote storage raises the start for good") {
  Rig rig(1, tiered());
  rig.run(disable_and_enable);
  rig.run(find_disabled);
}

io::Task<void> enable_later(TestNode& node) {
  co_await fill_ten_segments(node);
  configs::TopicSettings plain = tiered();
  plain.remote_storage = false;
  plain.retention_bytes = 15'000;
  reconfigure(node, plain);
  co_await pause(node, initial_delay);
  CHECK(starts_of(node) == std::pair<Offset, Offset>(24, 24));
  reconfigure(node, tiered());
  co_await pause(node, one_check);
  CHECK(tiered_log(node).segments().count() == 4);
  co_await upload_until(node, 36);
}

io::Task<void> find_enabled(TestNode& node) {
  co_await node.start(1, 1);
  CHECK(starts_of(node) == std::pair<Offset, Offset>(24, 32));
}

TEST_CASE("a log that is tiered later keeps the start that retention gave it") {
  Rig rig(1, tiered());
  rig.run(enable_later);
  rig.run(find_enabled);
}

io::Task<void> stop_copying(TestNode& node) {
  co_await drop_five_segments(node);
  configs::TopicSettings settings = tiered();
  settings.remote_copy_disabled = true;
  settings.retention_bytes = -1;
  reconfigure(node, settings);
  co_await upload_until(node, 36);
  CHECK(starts_of(node) == std::pair<Offset, Offset>(0, 20));
  settings.retention_bytes = 15'000;
  reconfigure(node, settings);
  co_await pause(node, one_check);
  CHECK(starts_of(node) == std::pair<Offset, Offset>(24, 24));
}

TEST_CASE("without copying, only total retention removes local segments") { Rig(1, tiered()).run(stop_copying); }

io::Task<void> move_tiered_log(TestNode& node) {
  co_await drop_five_segments(node);
  co_await delete_before(node, 6);
  std::vector<MoveQuery> queries{{test_partition(), 1}};
  const auto answers = co_await node.router().move_logs(std::move(queries));
  CHECK(answers.front() == ErrorCode::none);
  co_await pause(node, Duration::from_seconds(1));
  REQUIRE(node.host().find(test_partition())->identity().directory == 1);
  CHECK(starts_of(node) == std::pair<Offset, Offset>(6, 20));
  CHECK(tiered_log(node).admission().epochs().epoch_at(6) == 0);
  CHECK(tiered_log(node).segments().closed_at(22)->end == 24);
  co_await upload_until(node, 24);
}

io::Task<void> find_moved(TestNode& node) {
  co_await node.start(1, 1);
  CHECK(starts_of(node) == std::pair<Offset, Offset>(6, 24));
}

// KAFKA-16711
TEST_CASE("a tiered log moves to another directory with both starts") {
  Rig rig(1, tiered());
  rig.run(move_tiered_log);
  rig.run(find_moved);
}

}  // namespace
}  // namespace highwater::engine
