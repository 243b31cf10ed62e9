// Old segments go by size and by age, and what went never comes back.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <string>

#include "broker/engine/test_node/test_rig.h"
#include "common/foundation/base/random.h"

namespace highwater::engine {
namespace {

constexpr Duration first_check = Duration::from_seconds(31);  // log.initial.task.delay.ms and a little
constexpr Duration next_check = Duration::from_seconds(6);
constexpr std::int64_t segment_bytes = 5000;  // four records each
constexpr int records = 40;

std::string value_of(int i) { return std::string(1000, 'x') + std::to_string(i); }

configs::TopicSettings by_size() {
  configs::TopicSettings settings;
  settings.segment_bytes = segment_bytes;
  settings.index_interval_bytes = 1000;
  settings.retention_bytes = 3 * segment_bytes;
  settings.file_delete_delay_ms = 1000;
  return settings;
}

configs::TopicSettings by_age() {
  configs::TopicSettings settings = by_size();
  settings.retention_bytes = -1;
  settings.retention_ms = 600'000;
  return settings;
}

LogStore& log_of(TestNode& node) { return node.host().find(test_partition())->store(); }

io::Task<void> append_all(TestNode& node, std::int64_t timestamp = 1000) {
  for (int i = 0; i < records; ++i) {
    const AppendOutcome outcome = co_await node.append(one_record(value_of(i), timestamp));
    CHECK(outcome.error == ErrorCode::none);
  }
}

// What is still there can be read, and nothing below.
io::Task<void> check_from(TestNode& node, Offset start) {
  CHECK(log_of(node).start() == start);
  const ReadOutcome below = co_await node.read(start - 1);
  CHECK(below.error == ErrorCode::offset_out_of_range);
  CHECK(log_of(node).end() == records);
  for (int i = static_cast<int>(start); i < records; ++i) {
    const ReadOutcome read = co_await node.read(i, 0, 1);
    CHECK(values_in(read) == std::vector<std::string>{value_of(i)});
  }
}

// The ten segments hold 4 x 1069 bytes each; without the seventh the log would be below its 15,000 bytes.
constexpr Offset start_by_size = 24;

io::Task<void> grow_beyond_the_size(TestNode& node) {
  co_await node.start(1, 0);
  co_await append_all(node);
  CHECK(log_of(node).start() == 0);
  co_await pause(node, first_check);
  co_await check_from(node, start_by_size);
  CHECK(log_of(node).segments().size_bytes() >= 3 * segment_bytes);
  CHECK(log_of(node).segments().size_bytes() < 4 * segment_bytes);
}

io::Task<void> look_again(TestNode& node) {
  co_await node.start(1, 1);
  co_await check_from(node, start_by_size);
}

TEST_CASE("a log is cut back to its size, and a kill brings nothing back") {
  Rig rig(1, by_size());
  rig.run(grow_beyond_the_size);
  CHECK_FALSE(rig.machine.disk().content("/data/topic-0/00000000000000000020.log").has_value());
  CHECK(rig.machine.disk().content("/data/topic-0/00000000000000000024.log").has_value());
  rig.run(look_again);
}

io::Task<void> grow_and_tell(TestNode& node) {
  co_await node.start(1, 0);
  co_await append_all(node);
  node.started = true;
  co_await pause(node, first_check);
}

io::Task<void> look_after_power_cut(TestNode& node) {
  co_await node.start(1, 1);
  const Offset start = log_of(node).start();
  CHECK((start == 0 || start == start_by_size));
  co_await pause(node, first_check);
  co_await check_from(node, start_by_size);
  co_await node.stop();
}

TEST_CASE("a start that was seen stays, whenever the power goes") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    Rig rig(seed, by_size());
    TestNode& node = rig.start(grow_and_tell);
    rig.world.run_for(Duration::from_us(29'990'000));
    Offset seen = 0;
    // Somewhere while it moves, or a little later.
    Random random(seed);
    const Instant end = rig.world.now() + Duration::from_us(random.between(10'000, 3'000'000));
    while (rig.world.now() < end) {
      rig.world.run_for(Duration::from_us(50));
      seen = log_of(node).start();
    }
    rig.machine.power_cut();
    rig.machine.boot();
    TestNode& next = rig.start([](TestNode& here) -> io::Task<void> { co_await here.start(1, 1); });
    rig.world.run_for(Duration::from_seconds(2));
    CHECK(log_of(next).start() >= seen);
    rig.machine.kill(*rig.process);
    rig.run(look_after_power_cut);
  }
}

// Ten minutes are over between the first check and the next.
io::Task<void> grow_old(TestNode& node) {
  co_await node.start(1, 0);
  const std::int64_t now = node.reactor().wall_now().ms;
  co_await append_all(node, now - 567'000);
  co_await pause(node, first_check);
  CHECK(log_of(node).start() == 0);
  co_await pause(node, next_check);
  // All of them, the last segment too; offsets go on.
  CHECK(log_of(node).start() == records);
  CHECK(log_of(node).segments().count() == 1);
  CHECK(log_of(node).segments().size_bytes() == 0);
  const AppendOutcome next = co_await node.append(one_record("next", now));
  CHECK(next.base_offset == records);
}

io::Task<void> look_at_the_next(TestNode& node) {
  co_await node.start(1, 1);
  CHECK(log_of(node).start() == records);
  const ReadOutcome read = co_await node.read(records);
  CHECK(values_in(read) == std::vector<std::string>{"next"});
}

TEST_CASE("a log whose newest record is too old becomes empty, and goes on at its end") {
  Rig rig(1, by_age());
  rig.run(grow_old);
  rig.run(look_at_the_next);
}

io::Task<void> live_through_jumps(TestNode& node) {
  constexpr std::int64_t ten_days_ms = 864'000'000;
  io::sim::Machine& machine = machine_of(node);
  co_await node.start(1, 0);
  co_await append_all(node, node.reactor().wall_now().ms);
  machine.jump_wall_clock(ten_days_ms);
  co_await pause(node, first_check + next_check);
  CHECK(log_of(node).start() == 0);
  machine.jump_wall_clock(-ten_days_ms);
  co_await pause(node, Duration::from_seconds(7200));
  CHECK(log_of(node).start() == 0);
  machine.jump_wall_clock(ten_days_ms);
  co_await pause(node, Duration::from_seconds(3590));
  CHECK(log_of(node).start() == 0);
  co_await pause(node, Duration::from_seconds(20) + next_check);
  CHECK(log_of(node).start() == records);
}

TEST_CASE("a clock that jumps ahead by mistake deletes nothing; one that stays there does, after an hour") {
  configs::TopicSettings settings = by_age();
  settings.retention_ms = 6 * 86'400'000;
  Rig rig(1, settings);
  const TestNode& node = rig.start(live_through_jumps);
  rig.world.run_for(Duration::from_seconds(4 * 3600));
  CHECK(node.tasks.size() == 0);
  rig.machine.kill(*rig.process);
}

io::Task<void> fill_and_stop(TestNode& node) {
  co_await node.start(1, 0);
  co_await append_all(node, node.reactor().wall_now().ms - 567'000);
  co_await node.stop();
}

io::Task<void> age_after_a_start(TestNode& node) {
  co_await node.start(1, 1);
  co_await pause(node, first_check);
  CHECK(log_of(node).start() == 0);
  co_await pause(node, next_check);
  CHECK(log_of(node).start() == records);
}

TEST_CASE("the age of segments is known after a start, also without their time indexes") {
  for (const char* damage : {"", "empty", "gone", "zeros"}) {
    CAPTURE(damage);
    Rig rig(1, by_age());
    rig.run(fill_and_stop);
    for (int base = 0; base < records && *damage != 0; base += 4) {
      const std::string path = fmt::format("/data/topic-0/{:020}.timeindex", base);
      REQUIRE(rig.machine.disk().remove(path).has_value());
      if (std::string_view(damage) == "gone") continue;
      auto inode = rig.machine.disk().open(path, io::OpenMode::create);
      REQUIRE(inode.has_value());
      const std::string bytes(std::string_view(damage) == "zeros" ? 24 : 0, '\0');
      REQUIRE(rig.machine.disk().write(**inode, 0, {Slice::copy_of(as_bytes(bytes))}).has_value());
    }
    rig.run(age_after_a_start);
  }
}

io::Task<void> only_compact(TestNode& node) {
  co_await node.start(1, 0);
  co_await append_all(node);
  configs::TopicSettings compacted = by_size();
  compacted.retention_ms = 1;
  compacted.cleanup_delete = false;
  compacted.cleanup_compact = true;
  node.host().configure(test_partition().topic_id, compacted);
  co_await pause(node, first_check);
  CHECK(log_of(node).start() == 0);
  compacted.cleanup_delete = true;
  node.host().configure(test_partition().topic_id, compacted);
  co_await pause(node, next_check);
  CHECK(log_of(node).start() == records);
}

TEST_CASE("a compacted log keeps everything until its policy names delete too") {
  Rig rig(1, by_size());
  rig.run(only_compact);
}

io::Task<void> grow_on_a_full_disk(TestNode& node) {
  co_await node.start(1, 0);
  co_await append_all(node);
  io::sim::DiskConditions& conditions = disk_of(node).conditions();
  conditions.capacity = disk_of(node).used();
  co_await pause(node, first_check);
  co_await check_from(node, start_by_size);
  co_await pause(node, Duration::from_seconds(2));
  // The simulated disk has the place of a file back when its name is durably gone.
  (void)co_await node.reactor().files().sync_directory("/data/topic-0");
  const AppendOutcome next = co_await node.append(one_record(value_of(records)));
  CHECK(next.error == ErrorCode::none);
}

TEST_CASE("a full disk is freed: the start that cannot be written down follows from the files") {
  Rig rig(1, by_size());
  rig.run(grow_on_a_full_disk);
}

}  // namespace
}  // namespace highwater::engine
