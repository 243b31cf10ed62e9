#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/test_store.h"
#include "common/protocol/records/control_records.h"

namespace highwater::engine {
namespace {

using configs::Durability;

constexpr Duration slow_sync = Duration::from_ms(100);

configs::TopicSettings rolling(Durability durability, bool is_compacted = false) {
  configs::TopicSettings settings = small_segments();
  settings.durability = durability;
  settings.cleanup_compact = is_compacted;
  return settings;
}

io::Future<io::Done> wait_us(StoreProgram& p, std::int64_t us) {
  return p.reactor.sleep_until(p.reactor.now() + Duration::from_us(us));
}

bool has_file(StoreProgram& p, Offset base, std::string_view kind) {
  return p.disk.content(join_path("/log", offset_file_name(base, kind))).has_value();
}

io::Task<void> open_as_partition(StoreProgram& p, Offset recovery_point = 0) {
  p.store.seal_in_background();
  const OpenPlan plan{.recovery_point = recovery_point, .finds_losses = true};
  const auto opened = co_await p.store.open(plan);
  REQUIRE_MESSAGE(opened.has_value(), opened.error().text);
  co_await p.store.distrust_files(plan);
}

io::Task<void> wait_for_commit(StoreProgram& p) {
  while (p.store.committed_end() < p.store.end() && !p.store.fenced()) co_await wait_us(p, 200);
}

// Returns how many slow syncs in a row it has waited for.
io::Task<std::int64_t> append_one(StoreProgram& p) {
  const Instant started = p.reactor.now();
  p.append(1);
  co_await wait_for_commit(p);
  co_return (p.reactor.now() - started).ms() / slow_sync.ms();
}

io::Task<void> fill_first_segment(StoreProgram& p) {
  co_await open_as_partition(p);
  for (int i = 0; i < 5; ++i) {
    (void)co_await append_one(p);
    co_await wait_us(p, 200'000);
  }
  p.disk.conditions().sync_min = p.disk.conditions().sync_max = slow_sync;
}

io::Task<void> roll_without_sealing(StoreProgram& p) {
  co_await fill_first_segment(p);
  (void)co_await append_one(p);
  REQUIRE(p.store.segments().count() == 2);
  REQUIRE(p.store.segments().sealed_end() == 0);
}

TEST_CASE("a roll adds two syncs to a journalled append, and the journal is used again after the sealing") {
  const Script script = [](StoreProgram& p) -> io::Task<void> {
    const JournalOptions options{.bytes = 16 << 20};
    const Journal& journal =
        p.shared.journals.try_emplace("", p.reactor, Logger(p.errors, "test"), "", options).first->second;
    p.store.use_journal({});
    co_await fill_first_segment(p);
    const std::uint64_t entries = journal.counters().entries;
    REQUIRE(entries > 0);
    const auto with_roll = co_await append_one(p);
    CHECK(with_roll <= 3);
    REQUIRE(p.store.segments().sealed_end() == 0);
    const auto while_sealing = co_await append_one(p);
    CHECK(while_sealing == 1);
    CHECK(journal.counters().entries == entries);
    while (p.store.segments().sealed_end() == 0) co_await wait_us(p, 1000);
    (void)co_await append_one(p);
    CHECK(journal.counters().entries == entries + 1);
  };
  for (const bool is_compacted : {false, true}) {
    Box box;
    run(box.machine, script, rolling(Durability::fsync, is_compacted));
  }
}

TEST_CASE("with page-cache durability a roll waits for no sync, until eight segments are unsealed") {
  const Script script = [](StoreProgram& p) -> io::Task<void> {
    co_await open_as_partition(p);
    p.disk.conditions().syncs_hang_under = "/log";
    for (int i = 0; i < 45; ++i) (void)co_await append_one(p);
    p.append(1);
    co_await wait_us(p, 1'000'000);
    CHECK(p.store.committed_end() == 45);
    co_await check_all(p, 0, 45);
    p.disk.conditions().syncs_hang_under.clear();
    while (p.store.claim_recovery_point() < 45) co_await wait_us(p, 1000);
    CHECK(p.store.segments().sealed_end() == 45);
  };
  Box box;
  run(box.machine, script, rolling(Durability::page_cache));
}

TEST_CASE("with page-cache durability the write-back starts in steps") {
  const Script script = [](StoreProgram& p) -> io::Task<void> {
    co_await open_as_partition(p);
    for (int i = 0; i < 64; ++i) {
      p.append(1, 0, 64 << 10);
      co_await wait_for_commit(p);
    }
    CHECK(p.counters.write_backs >= 4);
    CHECK(p.counters.write_backs <= 16);
    CHECK(p.counters.syncs == 0);
  };
  configs::TopicSettings settings;
  settings.durability = Durability::page_cache;
  Box box;
  run(box.machine, script, settings);
}

TEST_CASE("an unsealed segment holds back the recovery point, uploads, compaction and its deletion") {
  Box box;
  run(box.machine, [](StoreProgram& p) -> io::Task<void> {
    co_await roll_without_sealing(p);
    CHECK(p.store.claim_recovery_point() < 5);
    CHECK_FALSE(p.store.segments().closed_at(0).has_value());
    const log::CompactionRules rules;
    const auto closed = co_await p.store.find_closed(rules, 0);
    CHECK(closed->segments.empty());
    REQUIRE(p.store.move_start(5).has_value());
    co_await p.store.remove_below_start();
    CHECK(p.store.first_segment_base() == 0);
    while (p.store.segments().sealed_end() == 0) co_await wait_us(p, 1000);
    CHECK(p.store.claim_recovery_point() == 6);
    co_await p.store.remove_below_start();
    CHECK(p.store.first_segment_base() == 5);
  });
}

TEST_CASE("a segment that ends at a claimed recovery point is sealed before the next one has a file") {
  Box box;
  run(box.machine, [](StoreProgram& p) -> io::Task<void> {
    co_await fill_first_segment(p);
    REQUIRE(p.store.claim_recovery_point() == 5);
    p.append(1);
    while (!has_file(p, 5, suffix::log)) co_await wait_us(p, 1000);
    CHECK(p.store.segments().sealed_end() == 5);
  });
}

TEST_CASE("a new leader epoch is stored before the next segment has a file, but a new log start delays no roll") {
  const Script script = [](StoreProgram& p) -> io::Task<void> {
    co_await roll_without_sealing(p);
    co_await wait_us(p, 3'000'000);
    p.append(5, 1);
    while (!has_file(p, 10, suffix::log)) co_await wait_us(p, 1000);
    CHECK(p.disk.content("/log/leader-epoch-checkpoint") == "0\n2\n0 0\n1 6\n");
    co_await wait_us(p, 3'000'000);
    REQUIRE(p.store.move_start(10).has_value());
    co_await wait_us(p, 1'000'000);
    p.disk.conditions().syncs_hang_under = "/log";
    p.append(5, 1);
    co_await wait_for_commit(p);
    CHECK(has_file(p, 15, suffix::log));
  };
  Box box;
  run(box.machine, script, rolling(Durability::page_cache));
}

TEST_CASE("a truncation, a close and the removal of a log wait for the sealing") {
  const Script truncates = [](StoreProgram& p) -> io::Task<void> {
    co_await roll_without_sealing(p);
    const auto cut = co_await p.store.truncate_to(3);
    CHECK(cut.has_value());
    co_await wait_us(p, 3'000'000);
    CHECK(p.store.segments().sealed_end() == 0);
    CHECK_FALSE(has_file(p, 5, suffix::snapshot));
  };
  const Script closes = [](StoreProgram& p) -> io::Task<void> {
    co_await roll_without_sealing(p);
    const auto closed = co_await p.store.close();
    CHECK(closed.has_value());
    CHECK(p.store.claim_recovery_point() == 6);
  };
  const Script abandons = [](StoreProgram& p) -> io::Task<void> {
    co_await roll_without_sealing(p);
    co_await p.store.abandon();
    CHECK(p.store.disk().pending_syncs == 0);
    CHECK(p.shared.sealing_logs == 0);
  };
  for (const Script script : {truncates, closes, abandons}) {
    Box box;
    run(box.machine, script);
  }
}

io::Task<void> seal_on_full_disk(StoreProgram& p) {
  co_await roll_without_sealing(p);
  p.disk.conditions().full_under = "/log";
  co_await wait_us(p, 3'000'000);
  REQUIRE(p.store.segments().sealed_end() == 0);
  CHECK(p.store.ready());
}

TEST_CASE("sealing that finds no space is repeated, and a log is not closed cleanly without it") {
  const Script frees = [](StoreProgram& p) -> io::Task<void> {
    co_await seal_on_full_disk(p);
    p.disk.conditions().full_under.clear();
    while (p.store.segments().sealed_end() == 0) co_await wait_us(p, 1000);
  };
  const Script closes = [](StoreProgram& p) -> io::Task<void> {
    co_await seal_on_full_disk(p);
    std::vector<io::NewFile> last;
    const auto closed = co_await p.store.close_but_for(last);
    CHECK(closed == std::unexpected(StoreError::rolled_back));
    CHECK(p.store.ready());
  };
  for (const Script script : {frees, closes}) {
    Box box;
    run(box.machine, script, rolling(Durability::page_cache));
  }
}

// What the owner of the log knew when it crashed.
struct Promised {
  Offset end = 0;
  Offset recovery_point = 0;
};

// Each three offsets have an epoch of their own, and end with an aborted transaction.
void append_by_pattern(StoreProgram& p) {
  const Offset at = p.store.end();
  const auto epoch = static_cast<Epoch>(at / 3);
  if (at % 3 == 0) return p.append(1, epoch, 900);
  records::BatchOptions options{
      .base_offset = at, .leader_epoch = epoch, .producer_id = at / 3, .producer_epoch = 0, .transactional = true};
  if (at % 3 == 2) return p.add(records::end_txn_batch(options, records::ControlType::abort, 0, 1000 + at));
  options.base_sequence = 0;
  p.add(records::single_record_batch(options, {.timestamp = 1000 + at}));
}

io::Task<void> write_through_rolls(StoreProgram& p, Promised& promised) {
  while (p.store.end() < 11 && !p.store.fenced()) {
    if (p.store.ready()) append_by_pattern(p);
    co_await wait_for_commit(p);
    if (p.reactor.random().below(4) == 0) (void)co_await p.store.flush();
    if (p.reactor.random().below(4) == 0) promised.recovery_point = p.store.claim_recovery_point();
    co_await wait_us(p, 100);
  }
  while (p.store.disk().pending_syncs != 0) co_await wait_us(p, 1000);
}

io::Task<void> check_recovered(StoreProgram& p, Promised& promised) {
  co_await open_as_partition(p, promised.recovery_point);
  const Offset end = p.store.end();
  REQUIRE(end >= promised.end);
  for (Offset base = 0; base < p.store.segments().sealed_end(); base += 3) {
    CHECK(has_file(p, base, suffix::index));
    CHECK(has_file(p, base, suffix::time_index));
    CHECK(has_file(p, base + 3, suffix::snapshot));
  }
  co_await check_all(p, 0, end);
  CHECK(std::ssize(p.store.aborted_between(0, end)) == end / 3);
  for (Offset at = 0; at < end; ++at) CHECK(p.store.admission().epochs().epoch_at(at) == at / 3);
  CHECK(p.store.editor().contradicted().empty());
  CHECK(p.errors.lines.empty());
  promised = {end, p.store.claim_recovery_point()};
}

StoreProgram& start_store(Box& box, const configs::TopicSettings& settings) {
  Process& process = box.machine.start({}, [&](Process& started) -> std::unique_ptr<Program> {
    return std::make_unique<StoreProgram>(started, settings);
  });
  return *static_cast<StoreProgram*>(process.program());
}

void finish_tasks(Box& box, StoreProgram& p) {
  for (int i = 0; i < 1000 && p.tasks.size() != 0; ++i) box.world.run_for(Duration::from_ms(10));
  REQUIRE(p.tasks.size() == 0);
}

enum class RollFault : std::uint8_t { power_cut, kill, io_error, no_space };

// False if the writes took fewer disk operations than `step`.
bool survives_fault(const configs::TopicSettings& settings, RollFault fault, int step, std::uint64_t seed) {
  int steps = 0;
  Promised promised;
  Box box(seed);
  StoreProgram& p = start_store(box, settings);
  p.tasks.spawn(open_as_partition(p));
  finish_tasks(box, p);
  box.world.set_trace_sink([&steps](const std::string& line) { steps += line.contains(" disk_") ? 1 : 0; });
  const auto run_to = [&](int last) {
    while (steps < last && p.tasks.size() != 0) REQUIRE(box.world.step());
  };
  p.tasks.spawn(write_through_rolls(p, promised));
  run_to(step);
  const bool is_reached = steps >= step;
  if (fault == RollFault::io_error || fault == RollFault::no_space) {
    auto& disk = p.disk.conditions();
    const auto healthy = disk;
    if (fault == RollFault::io_error) disk.write_error_ppm = disk.sync_error_ppm = 1'000'000;
    if (fault == RollFault::no_space) disk.full_under = "/log";
    run_to(steps + 1);
    disk = healthy;
    finish_tasks(box, p);
    if (fault == RollFault::no_space) CHECK_FALSE(p.store.fenced());
  }
  box.world.set_trace_sink({});
  promised.end = fault == RollFault::kill ? p.store.committed_end() : p.store.durable_end();
  if (seed % 2 == 0) promised.recovery_point = p.store.claim_recovery_point();
  // The second start depends on what the first one has rebuilt.
  for (const bool is_first : {true, false}) {
    if (is_first && fault == RollFault::kill) {
      box.machine.kill(*box.machine.processes().back());
    } else {
      box.machine.power_cut();
      box.machine.boot();
    }
    StoreProgram& next = start_store(box, settings);
    next.tasks.spawn(check_recovered(next, promised));
    finish_tasks(box, next);
  }
  return is_reached;
}

TEST_CASE("a fault at any step of a roll loses no acknowledged record, epoch or abort, and looks like no damage") {
  for (const auto& settings : {rolling(Durability::fsync), rolling(Durability::fsync, true),
                               rolling(Durability::page_cache), rolling(Durability::page_cache, true)}) {
    for (const auto fault : {RollFault::power_cut, RollFault::kill, RollFault::io_error, RollFault::no_space}) {
      for (const std::uint64_t seed : {1U, 2U}) {
        int step = 0;
        for (bool has_more = true; has_more; ++step) {
          INFO("durability ", settings.durability, ", compacted ", settings.cleanup_compact, ", fault ", fault,
               ", seed ", seed, ", step ", step);
          has_more = survives_fault(settings, fault, step, seed);
        }
        CHECK(step > 50);
      }
    }
  }
}

TEST_CASE("a segment that is lost before it was sealed is noticed") {
  Box box;
  run(box.machine, twenty_batches);
  for (const auto kind : {suffix::log, suffix::index, suffix::time_index})
    REQUIRE(box.machine.disk().erase(join_path("/log", offset_file_name(10, kind))));
  run(box.machine, [](StoreProgram& p) -> io::Task<void> {
    const OpenPlan plan{.recovery_point = 10, .finds_losses = true};
    const auto opened = co_await p.store.open(plan);
    REQUIRE_FALSE(opened.has_value());
    CHECK(opened.error().refused_for == recovery::Cause::gap);
  });
}

}  // namespace
}  // namespace highwater::engine
