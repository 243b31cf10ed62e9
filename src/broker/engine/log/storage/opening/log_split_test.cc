// Old versions of Apache Kafka left segments in compacted logs whose offsets do not fit into their index. A start
// splits them and loses no record, whether the log was closed cleanly or not, and wherever a crash interrupts the
// split.
#include <fmt/format.h>

#include <set>
#include <string>
#include <vector>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/test_store.h"
#include "common/protocol/records/control_records.h"

namespace highwater::engine {
namespace {

constexpr Offset far = 3'000'000'000;
constexpr Offset farther = 6'000'000'005;
constexpr Offset log_end = farther + 2;

configs::TopicSettings compacted() {
  configs::TopicSettings settings = small_segments();
  settings.cleanup_compact = true;
  return settings;
}

void append_at(StoreProgram& p, Offset offset) {
  const std::string value(100, 'x');
  records::BatchOptions options;
  options.base_offset = offset;
  options.leader_epoch = 0;
  p.add(records::single_record_batch(options, {.timestamp = 1000, .value = records::Nullable::of(as_bytes(value))}));
}

void abort_one(StoreProgram& p, ProducerId producer) {
  records::BatchOptions options;
  options.base_offset = p.store.end();
  options.leader_epoch = 0;
  options.producer_id = producer;
  options.producer_epoch = 0;
  options.base_sequence = 0;
  options.transactional = true;
  p.add(records::single_record_batch(options, {.timestamp = 1000, .value = records::Nullable::of(as_bytes("a"))}));
  options.base_offset = p.store.end();
  p.add(records::end_txn_batch(options, records::ControlType::abort, 0, 1000));
}

std::string name_of(Offset base, std::string_view kind) { return "/log/" + offset_file_name(base, kind); }

// Appends the segment that begins at `other` to the one that begins at `base`, as the old compaction did.
io::Task<void> merge(StoreProgram& p, Offset base, Offset other) {
  io::FileSystem& files = p.reactor.files();
  for (const std::string_view kind : {suffix::log, suffix::txn_index}) {
    const std::string content =
        p.disk.content(name_of(base, kind)).value_or("") + p.disk.content(name_of(other, kind)).value_or("");
    auto merged = co_await files.replace_file(name_of(base, kind), Slice::copy_of(as_bytes(content)));
    REQUIRE(merged.has_value());
  }
  for (const std::string_view kind :
       {suffix::log, suffix::index, suffix::time_index, suffix::txn_index, suffix::snapshot})
    (void)co_await files.remove(name_of(other, kind));
  auto synced = co_await files.sync_directory("/log");
  REQUIRE(synced.has_value());
}

enum class Joined : std::uint8_t { first_two, last_two, all };

template <Joined joined, bool is_closed>
io::Task<void> write(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  for (const Offset offset : {0, 1, 2}) append_at(p, offset);
  abort_one(p, 7);
  append_at(p, far);
  abort_one(p, 8);
  for (const Offset offset : {farther, farther + 1}) append_at(p, offset);
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
  REQUIRE(p.store.segments().count() == 3);
  if (is_closed) {
    auto closed = co_await p.store.close();
    REQUIRE(closed.has_value());
  }
  if (joined != Joined::first_two) co_await merge(p, far, farther);
  if (joined != Joined::last_two) co_await merge(p, 0, far);
}

io::Task<void> look(StoreProgram& p) {
  REQUIRE(p.store.end() == log_end);
  std::vector<Offset> found;
  for (Offset from = 0; from < log_end;) {
    ReadLimits limits;
    limits.from = from;
    limits.upper = log_end;
    limits.max_bytes = 1;
    limits.first = ReadLimits::FirstBatch::whole;
    auto read = co_await p.store.read(limits);
    REQUIRE((read.has_value() && read->bytes != 0));
    from = read->next_offset;
    found.push_back(from - 1);
  }
  CHECK(found == std::vector<Offset>{0, 1, 2, 3, 4, far, far + 1, far + 2, farther, farther + 1});
  std::set<ProducerId> aborted;
  for (const AbortedTxn& txn : p.store.aborted_between(0, log_end)) aborted.insert(txn.producer_id);
  CHECK(aborted == std::set<ProducerId>{7, 8});
  CHECK(p.store.segments().count() == 3);
}

template <bool is_closed>
io::Task<void> open_and_look(StoreProgram& p) {
  const OpenPlan plan{.was_closed_cleanly = is_closed, .recovery_point = is_closed ? log_end : 0};
  auto opened = co_await p.store.open(plan);
  REQUIRE(opened.has_value());
  CHECK(opened->truncated_bytes == 0);
  co_await look(p);
  append_at(p, log_end);
  auto closed = co_await p.store.close();
  CHECK(closed.has_value());
}

struct Stopped {
  Script write;
  Script open_and_look;
};
constexpr Stopped every[] = {
    {write<Joined::first_two, false>, open_and_look<false>}, {write<Joined::first_two, true>, open_and_look<true>},
    {write<Joined::last_two, false>, open_and_look<false>},  {write<Joined::last_two, true>, open_and_look<true>},
    {write<Joined::all, false>, open_and_look<false>},       {write<Joined::all, true>, open_and_look<true>},
};

TEST_CASE("a segment whose offsets do not fit into its index is split without losing a record") {
  for (const Stopped& log : every) {
    Box box;
    run(box.machine, log.write, compacted());
    run(box.machine, log.open_and_look, compacted());
    for (const io::DirectoryEntry& entry : *box.machine.disk().list("/log")) {
      CHECK_FALSE(entry.name.ends_with(suffix::cleaned));
      CHECK_FALSE(entry.name.ends_with(suffix::swap));
    }
  }
}

io::Task<void> open_closed(StoreProgram& p) {
  const OpenPlan plan{.was_closed_cleanly = true};
  (void)co_await p.store.open(plan);
}

io::Task<void> recover_and_look(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(log_end));
  REQUIRE(opened.has_value());
  co_await look(p);
}

Process& begin(Machine& machine, Script script) {
  return machine.start({}, [script](Process& started) -> std::unique_ptr<Program> {
    auto program = std::make_unique<StoreProgram>(started, compacted());
    program->tasks.spawn(script(*program));
    return program;
  });
}

TEST_CASE("no record is lost when the start that splits a segment is killed at any await") {
  for (std::uint64_t resumptions = 1;; ++resumptions) {
    CAPTURE(resumptions);
    Box box(resumptions);
    run(box.machine, write<Joined::all, true>, compacted());
    Process& process = begin(box.machine, open_closed);
    process.kill_after_resumptions(resumptions);
    box.world.run_for(Duration::from_seconds(5));
    const bool is_over = !box.machine.processes().empty();
    if (is_over) break;
    run(box.machine, recover_and_look, compacted());
  }
}

TEST_CASE("no record is lost when the power fails while a segment is split, and again in the next start") {
  for (std::uint64_t seed = 1; seed <= 400; ++seed) {
    CAPTURE(seed);
    Box box(seed);
    run(box.machine, write<Joined::all, true>, compacted());
    for (int cuts = 0; cuts < 2; ++cuts) {
      begin(box.machine, open_closed);
      box.world.run_for(Duration::from_us(static_cast<std::int64_t>(seed) * 40));
      box.machine.power_cut();
      box.machine.boot();
    }
    run(box.machine, recover_and_look, compacted());
  }
}

io::Task<void> write_in_order(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  for (const Offset offset : {0, 1, 2, 3}) append_at(p, offset);
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
}

io::Task<void> end_at_two(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  CHECK(p.store.end() == 2);
  CHECK(p.store.segments().count() == 1);
}

TEST_CASE("a large offset that smaller ones follow is damage, and no reason to split the segment") {
  Box box;
  run(box.machine, write_in_order, compacted());
  const std::uint64_t size = box.machine.disk().content("/log/00000000000000000000.log")->size() / 4;
  REQUIRE(box.machine.disk().flip_bit("/log/00000000000000000000.log", 2 * size + 2, 3));
  run(box.machine, end_at_two, compacted());
}

constexpr Offset last_of_many = far + 14;

// A damaged batch ends the segment that is split, and claims offsets of the one behind it.
io::Task<void> write_and_damage(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  for (const Offset offset : {0, 1, 2}) append_at(p, offset);
  for (Offset offset = far; offset <= last_of_many; ++offset) append_at(p, offset);
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
  REQUIRE(p.store.segments().count() == 3);
  const std::size_t batch = p.disk.content(name_of(0, suffix::log))->size() / 3;
  co_await merge(p, 0, far);
  const std::size_t size = p.disk.content(name_of(0, suffix::log))->size();
  REQUIRE(p.disk.flip_bit(name_of(0, suffix::log), size - batch + records::header::last_offset_delta, 6));
}

io::Task<void> find_all_segments(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(last_of_many + 1));
  REQUIRE(opened.has_value());
  CHECK(p.store.end() == last_of_many + 1);
  CHECK(p.store.segments().count() == 3);
}

TEST_CASE("a damaged batch in a segment that is split takes no other segment away") {
  Box box;
  run(box.machine, write_and_damage, compacted());
  run(box.machine, find_all_segments, compacted());
}

}  // namespace
}  // namespace highwater::engine
