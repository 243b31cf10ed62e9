// Passes over real segments on the simulator's disk, with readers beside them, and killed or cut from power anywhere.
#include "broker/engine/log/storage/compaction/compaction_pass.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "broker/engine/log/storage/test_store.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::engine {
namespace {

using End = CompactionPass::End;

constexpr int keys = 7;
constexpr int records_written = 60;  // of one batch each, some ten in a segment

configs::TopicSettings compacted() {
  configs::TopicSettings settings = small_segments();
  settings.cleanup_compact = true;
  settings.cleanup_delete = false;
  settings.file_delete_delay_ms = 0;
  return settings;
}

std::string key_of(Offset offset) { return fmt::format("key-{}", offset * offset % keys); }
std::string value_of(Offset offset) { return fmt::format("{}-{}", offset, std::string(100, '.')); }

void append_keyed(StoreProgram& p, int count) {
  for (int i = 0; i < count; ++i) {
    const std::string key = key_of(p.store.end());
    const std::string value = value_of(p.store.end());
    records::BatchOptions options;
    options.base_offset = p.store.end();
    options.leader_epoch = 0;
    p.add(records::single_record_batch(options, {.timestamp = 1000 + p.store.end(),
                                                 .key = records::Nullable::of(as_bytes(key)),
                                                 .value = records::Nullable::of(as_bytes(value))}));
  }
}

class Unhurried final : public CompactionGuide {
 public:
  io::Task<bool> after(std::uint64_t bytes) override {
    bytes_ += bytes;
    const bool goes_on = steps_left_ == 0 || --steps_left_ != 0;
    co_return goes_on;
  }
  // 0: never.
  void stop_after(int steps) { steps_left_ = steps; }

 private:
  int steps_left_ = 0;
  std::uint64_t bytes_ = 0;
};

io::Task<CompactionPass::Report> compact(StoreProgram& p, Offset from = 0, int steps = 0) {
  const log::CompactionRules rules;
  const auto closed = co_await p.store.find_closed(rules, from);
  REQUIRE(closed.has_value());
  log::CompactableLog log{.start = p.store.start(), .end = p.store.end()};
  log.closed_end = closed->end;
  log.settled_end = p.store.durable_end();
  log.cleaned_to = from;
  log.closed = closed->segments;
  Unhurried guide;
  guide.stop_after(steps);
  CompactionPass pass =
      p.store.compaction_pass(guide, {log::find_dirty(log, rules, p.reactor.wall_now()), {.bytes = 1 << 20}});
  auto report = co_await pass.run();
  co_return report;
}

using Found = std::map<Offset, std::pair<std::string, std::string>>;

// Everything from the beginning, as a consumer reads it.
io::Task<Found> read_all(LogStore& store) {
  Found found;
  for (Offset from = store.start(); from < store.end();) {
    ReadLimits limits;
    limits.from = from;
    limits.upper = store.end();
    limits.max_bytes = 500;
    limits.first = ReadLimits::FirstBatch::whole;
    auto read = co_await store.read(limits);
    REQUIRE(read.has_value());
    if (read->bytes == 0) break;
    for (const Slice& slice : read->slices) {
      records::for_each_batch(slice.view(), [&](const records::RawBatch& batch) {
        records::RecordReader reader(batch.view());
        for (auto record = reader.next(); record.has_value() && record->has_value(); record = reader.next())
          found[(*record)->offset] = {std::string(as_text((*record)->key.bytes)),
                                      std::string(as_text((*record)->value.bytes))};
        from = batch.view().last_offset() + 1;
      });
    }
  }
  co_return found;
}

// No record changed its place, and the newest of each key is there.
void check_found(const Found& found, Offset end) {
  const bool stayed = std::ranges::all_of(
      found, [](const auto& entry) { return entry.second == std::pair(key_of(entry.first), value_of(entry.first)); });
  REQUIRE(stayed);
  std::map<std::string, Offset> newest;
  for (Offset offset = 0; offset < end; ++offset) newest[key_of(offset)] = offset;
  const bool has_newest = std::ranges::all_of(newest, [&found](const auto& key) { return found.contains(key.second); });
  REQUIRE(has_newest);
}

io::Task<void> write_all(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  append_keyed(p, records_written);
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
}

io::Task<void> write_and_compact(StoreProgram& p) {
  co_await write_all(p);
  const std::uint64_t bytes = p.store.segments().size_bytes();
  const CompactionPass::Report report = co_await compact(p);
  CHECK(report.end == End::done);
  CHECK(report.cleaned_to == p.store.segment_base_of(p.store.end() - 1));
  CHECK(p.store.segments().size_bytes() < bytes / 2);
  const Found found = co_await read_all(p.store);
  check_found(found, records_written);
  std::map<std::string, int> counts;
  for (const auto& [offset, record] : found) counts[record.first] += offset < report.cleaned_to ? 1 : 0;
  for (const auto& [key, count] : counts) CHECK(count <= 1);
  auto later = co_await p.store.find_by_time(1000 + records_written - 1, records_written);
  REQUIRE((later.has_value() && later->has_value()));
  CHECK((*later)->offset == records_written - 1);
}

io::Task<void> write_compact_and_close(StoreProgram& p) {
  co_await write_and_compact(p);
  co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_seconds(1));
  auto closed = co_await p.store.close();
  CHECK(closed.has_value());
}

void append_entry(StoreProgram& p, std::string_view key, records::Nullable value) {
  records::BatchOptions options;
  options.base_offset = p.store.end();
  options.leader_epoch = 0;
  p.add(records::single_record_batch(options,
                                     {.timestamp = 1000, .key = records::Nullable::of(as_bytes(key)), .value = value}));
}

io::Task<void> compact_from_beyond_a_tombstone(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  append_entry(p, "deleted", records::Nullable::of(as_bytes("value")));
  append_entry(p, "deleted", records::Nullable::none());
  append_keyed(p, records_written);
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
  const CompactionPass::Report first = co_await compact(p, 20);
  REQUIRE(first.end == End::done);
  CHECK(first.cleaned_to == 1);
  const CompactionPass::Report second = co_await compact(p, first.cleaned_to);
  CHECK(second.cleaned_to == p.store.segment_base_of(p.store.end() - 1));
  const Found found = co_await read_all(p.store);
  CHECK_FALSE(found.contains(0));
  CHECK(found.contains(1));
}

io::Task<void> look_after_close(StoreProgram& p) {
  auto opened = co_await p.store.open(clean());
  REQUIRE(opened.has_value());
  CHECK(p.store.end() == records_written);
  const Found found = co_await read_all(p.store);
  check_found(found, records_written);
  CHECK(p.errors.lines.empty());
}

io::Task<void> look_after_crash(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  CHECK(p.store.end() == records_written);
  const Found found = co_await read_all(p.store);
  check_found(found, records_written);
}

std::string leftovers(Machine& machine) {
  std::string names;
  for (const io::DirectoryEntry& entry : *machine.disk().list("/log"))
    for (const char* ending : {".cleaned", ".swap", ".deleted"})
      if (entry.name.ends_with(ending)) names += " " + entry.name;
  return names;
}

TEST_CASE("a pass leaves the newest record of each key at its offset, and nothing beside the log") {
  Box box;
  run(box.machine, write_compact_and_close, compacted());
  CHECK(leftovers(box.machine) == "");
  run(box.machine, look_after_close, compacted());
  run(box.machine, look_after_crash, compacted());
}

io::Task<void> compact_again(StoreProgram& p) {
  co_await write_all(p);
  const CompactionPass::Report first = co_await compact(p);
  const CompactionPass::Report nothing = co_await compact(p, first.cleaned_to);
  CHECK(nothing.bytes_written == 0);
  append_keyed(p, records_written);
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
  const CompactionPass::Report second = co_await compact(p, first.cleaned_to);
  CHECK(second.end == End::done);
  CHECK(second.cleaned_to > first.cleaned_to);
  // What the first pass left of its segments fits into one.
  CHECK(p.store.segment_base_of(first.cleaned_to - 1) == 0);
  const Found found = co_await read_all(p.store);
  check_found(found, 2 * records_written);
}

TEST_CASE("the next pass begins where the last one ended") {
  Box box;
  run(box.machine, compact_again, compacted());
}

// Of records without timestamps the file's time says how old they are.
io::Task<void> outlive_a_pass(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  const std::string value(300, '.');
  for (int i = 0; i < records_written; ++i) {
    const std::string key = key_of(i);
    records::BatchOptions options;
    options.base_offset = i;
    p.add(records::single_record_batch(options, {.timestamp = records::no_timestamp,
                                                 .key = records::Nullable::of(as_bytes(key)),
                                                 .value = records::Nullable::of(as_bytes(value))}));
  }
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
  co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_seconds(4));
  const CompactionPass::Report report = co_await compact(p);
  CHECK((report.end == End::done && report.bytes_written != 0));
  auto leaving = co_await p.store.find_deletable(p.store.end());
  CHECK(leaving.empty());
  co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_seconds(2));
  leaving = co_await p.store.find_deletable(p.store.end());
  CHECK_FALSE(leaving.empty());
}

TEST_CASE("a tombstone that no pass has applied moves the checkpoint back") {
  Box box;
  run(box.machine, compact_from_beyond_a_tombstone, compacted());
}

TEST_CASE("compaction makes no segment younger") {
  Box box;
  configs::TopicSettings settings = compacted();
  settings.cleanup_delete = true;
  settings.retention_ms = 5000;
  run(box.machine, outlive_a_pass, settings);
}

// The horizon takes the place of the base timestamp: with a timestamp of now the batch keeps its size.
io::Task<void> delete_one(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  const std::string key = "gone";
  p.add(records::single_record_batch(
      {}, {.timestamp = p.reactor.wall_now().ms, .key = records::Nullable::of(as_bytes(key))}));
  const std::string large(1950, 'x');
  for (int i = 0; i < 3; ++i) {
    records::BatchOptions options;
    options.base_offset = p.store.end();
    p.add(records::single_record_batch(options, {.timestamp = 1000,
                                                 .key = records::Nullable::of(as_bytes(large)),
                                                 .value = records::Nullable::of(as_bytes(large))}));
  }
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
  const CompactionPass::Report first = co_await compact(p);
  CHECK(first.end == End::done);
  ReadLimits limits{.from = 0, .upper = 1, .max_bytes = 1, .first = ReadLimits::FirstBatch::whole};
  auto read = co_await p.store.read(limits);
  REQUIRE((read.has_value() && read->slices.size() == 1));
  CHECK(records::BatchView(read->slices.front().view()).has_delete_horizon());
}

TEST_CASE("a tombstone gets its horizon, also when its batch keeps its size") {
  Box box;
  configs::TopicSettings settings = compacted();
  settings.delete_retention_ms = 0;
  run(box.machine, delete_one, settings);
}

io::Task<void> read_meanwhile(StoreProgram& p) {
  co_await write_all(p);
  bool is_over = false;
  int rounds = 0;
  const auto read_on = [](StoreProgram& program, bool& over, int& count) -> io::Task<void> {
    while (!over) {
      const Found found = co_await read_all(program.store);
      check_found(found, records_written);
      auto at = co_await program.store.find_by_time(1000 + records_written - 1, records_written);
      CHECK((at.has_value() && at->has_value()));
      ++count;
      co_await program.reactor.sleep_until(program.reactor.now());
    }
  };
  for (int i = 0; i < 3; ++i) p.tasks.spawn(read_on(p, is_over, rounds));
  const CompactionPass::Report report = co_await compact(p);
  CHECK(report.end == End::done);
  is_over = true;
  while (p.tasks.size() > 1) co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(1));
  CHECK(rounds > 2);
}

TEST_CASE("readers find the newest record of each key at any moment of a pass") {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    Box box(seed);
    run(box.machine, read_meanwhile, compacted());
  }
}

io::Task<void> cut_meanwhile(StoreProgram& p) {
  co_await write_all(p);
  const auto cut = [](StoreProgram& program) -> io::Task<void> {
    co_await program.reactor.sleep_until(program.reactor.now() +
                                         Duration::from_us(program.reactor.random().between(0, 6'000)));
    auto done = co_await program.store.truncate_to(25);
    CHECK(done.has_value());
    append_keyed(program, records_written - 25);
    auto flushed = co_await program.store.flush();
    CHECK(flushed.has_value());
  };
  p.tasks.spawn(cut(p));
  const CompactionPass::Report report = co_await compact(p);
  CHECK((report.end == End::done || report.end == End::cut_short));
  while (p.tasks.size() > 1) co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(1));
  CHECK(p.store.end() == records_written);
  CHECK(p.errors.lines.empty());
}

TEST_CASE("a log that is cut during a pass keeps what it had below the cut") {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    Box box(seed);
    run(box.machine, cut_meanwhile, compacted());
    CHECK(leftovers(box.machine) == "");
    run(box.machine, look_after_crash, compacted());
  }
}

io::Task<void> stop_early(StoreProgram& p) {
  co_await write_all(p);
  for (int steps = 1;; ++steps) {
    const CompactionPass::Report report = co_await compact(p, 0, steps);
    const Found found = co_await read_all(p.store);
    check_found(found, records_written);
    if (report.end == End::done) break;
    CHECK(report.end == End::cut_short);
  }
}

TEST_CASE("a pass may end after any step and be begun again") {
  Box box;
  run(box.machine, stop_early, compacted());
  CHECK(leftovers(box.machine) == "");
}

io::Task<void> meet_damage(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(records_written));
  REQUIRE(opened.has_value());
  const CompactionPass::Report report = co_await compact(p);
  CHECK(report.end == End::damaged);
  CHECK(report.trouble.starts_with("/log/00000000000000000000.log: the batch at byte 0 cannot be compacted"));
  CHECK(p.store.ready());
}

TEST_CASE("a log with a damaged batch is named and stays as it is") {
  Box box;
  run(box.machine, write_all, compacted());
  auto inode = box.machine.disk().open("/log/00000000000000000000.log", io::OpenMode::read_write);
  REQUIRE(inode.has_value());
  std::vector<Slice> slices;
  slices.push_back(Slice::copy_of(as_bytes("x")));
  REQUIRE(box.machine.disk().write(**inode, 80, slices).has_value());
  run(box.machine, meet_damage, compacted());
  CHECK(leftovers(box.machine) == "");
}

Process& begin(Machine& machine, Script script) {
  return machine.start({}, [script](Process& started) -> std::unique_ptr<Program> {
    auto program = std::make_unique<StoreProgram>(started, compacted());
    program->tasks.spawn(script(*program));
    return program;
  });
}

TEST_CASE("killed at any await, the log holds the newest record of each key and nothing is left behind") {
  for (std::uint64_t resumptions = 100;; resumptions += 7) {
    CAPTURE(resumptions);
    Box box(resumptions);
    Process& process = begin(box.machine, write_compact_and_close);
    process.kill_after_resumptions(resumptions);
    box.world.run_for(Duration::from_seconds(5));
    const bool is_over = !box.machine.processes().empty();
    if (is_over) break;
    run(
        box.machine,
        [](StoreProgram& p) -> io::Task<void> {
          auto opened = co_await p.store.open(unclean(0));
          REQUIRE(opened.has_value());
          const Found found = co_await read_all(p.store);
          check_found(found, p.store.end());
        },
        compacted());
    REQUIRE(leftovers(box.machine) == "");
  }
}

TEST_CASE("cut from power at any moment, the same") {
  for (std::uint64_t seed = 1; seed <= 400; ++seed) {
    CAPTURE(seed);
    Box box(seed);
    Process& process = begin(box.machine, write_compact_and_close);
    const auto& program = static_cast<StoreProgram&>(*process.program());
    while (program.store.durable_end() < records_written) box.world.run_for(Duration::from_us(100));
    box.world.run_for(Duration::from_us(static_cast<std::int64_t>(seed) * 40));
    box.machine.power_cut();
    box.machine.boot();
    run(box.machine, look_after_crash, compacted());
    REQUIRE(leftovers(box.machine) == "");
  }
}

// Set by the script that cuts the log.
Offset cut_at = 0;

// A follower whose leader knows nothing of its last epochs gives up what was compacted long ago, too.
io::Task<void> cut_where_nothing_is_left(StoreProgram& p) {
  co_await write_all(p);
  const CompactionPass::Report report = co_await compact(p);
  const Found found = co_await read_all(p.store);
  cut_at = report.cleaned_to - 1;
  while (found.contains(cut_at - 1)) --cut_at;
  REQUIRE(cut_at > 1);
  auto cut = co_await p.store.truncate_to(cut_at);
  REQUIRE(cut.has_value());
  CHECK(p.store.end() == cut_at);
}

io::Task<void> cut_and_close(StoreProgram& p) {
  co_await cut_where_nothing_is_left(p);
  auto closed = co_await p.store.close();
  CHECK(closed.has_value());
}

template <bool was_closed>
io::Task<void> look_after_cut(StoreProgram& p) {
  const OpenPlan plan{.was_closed_cleanly = was_closed, .recovery_point = cut_at};
  auto opened = co_await p.store.open(plan);
  REQUIRE(opened.has_value());
  CHECK(p.store.end() == cut_at);
  append_keyed(p, 1);
  const Found found = co_await read_all(p.store);
  CHECK(found.rbegin()->first == cut_at);
}

TEST_CASE("a log that was cut where compaction left nothing ends there after a start") {
  Box box;
  run(box.machine, cut_where_nothing_is_left, compacted());
  run(box.machine, look_after_cut<false>, compacted());
  Box closed;
  run(closed.machine, cut_and_close, compacted());
  run(closed.machine, look_after_cut<true>, compacted());
}

// Two records that came at the same time; the first one is replaced later.
io::Task<void> compact_stamped(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  const std::string large(700, 'x');
  for (const std::int64_t time : {5000, 6000, 7000, 8000}) {
    records::BatchOptions options;
    options.base_offset = p.store.end();
    options.timestamp_type = records::TimestampType::log_append_time;
    options.log_append_time = time;
    records::BatchBuilder builder(options);
    for (const std::string& key : {std::string("same"), fmt::format("of {}", time)})
      builder.append({.key = records::Nullable::of(as_bytes(key)), .value = records::Nullable::of(as_bytes(large))});
    p.add(builder.finish());
  }
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
  const CompactionPass::Report report = co_await compact(p);
  CHECK(report.end == End::done);
  const Found found = co_await read_all(p.store);
  REQUIRE_FALSE(found.contains(0));
  auto at = co_await p.store.find_by_time(4000, p.store.end());
  REQUIRE((at.has_value() && at->has_value()));
  CHECK((*at)->offset == found.begin()->first);
}

TEST_CASE("a lookup by time names a record that is there, also in a log that is stamped by its leader") {
  Box box;
  run(box.machine, compact_stamped, compacted());
}

}  // namespace
}  // namespace highwater::engine
