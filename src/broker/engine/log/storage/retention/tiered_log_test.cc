// A log whose files begin above its start.
#include "broker/engine/log/storage/retention/tiered_log.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/test_store.h"
#include "broker/engine/log/storage/transactions/txn_outcomes.h"
#include "broker/machines/log/producer_snapshot.h"
#include "common/protocol/records/control_records.h"

namespace highwater::engine {
namespace {

constexpr const char* start_file = "/log/local-start.deleted";
constexpr const char* epoch_file = "/log/leader-epoch-checkpoint";
constexpr const char* all_epochs = "0\n4\n0 0\n1 5\n2 10\n3 15\n";

configs::TopicSettings tiered() {
  configs::TopicSettings settings = small_segments();
  settings.remote_storage = true;
  settings.file_delete_delay_ms = 0;
  return settings;
}

std::string file_at(Offset base, std::string_view kind = suffix::log) { return "/log/" + offset_file_name(base, kind); }

void erase_segment(Box& box, Offset base) {
  for (const std::string_view kind : {suffix::log, suffix::index, suffix::time_index, suffix::snapshot})
    box.machine.disk().erase(file_at(base, kind));
}

OpenPlan after_crash() { return {.finds_losses = true, .protected_start = 0}; }
OpenPlan after_stop() {
  return {.was_closed_cleanly = true, .recovery_point = 20, .finds_losses = true, .protected_start = 0};
}

io::Task<void> drop_below(StoreProgram& p, Offset end) {
  p.store.tiered().set_uploaded_end(end);
  TieredLog& log = p.store.tiered();
  const bool is_dropped = co_await log.drop_local(end);
  REQUIRE(is_dropped);
  co_await p.store.remove_below_start();
}

io::Task<void> drop_half(StoreProgram& p) {
  co_await twenty_batches(p);
  TieredLog& log = p.store.tiered();
  p.store.tiered().set_uploaded_end(9);
  const bool is_dropped = co_await log.drop_local(10);
  CHECK_FALSE(is_dropped);
  co_await drop_below(p, 10);
  CHECK(p.store.segments().count() == 2);
}

io::Task<void> drop_half_and_close(StoreProgram& p) {
  co_await drop_half(p);
  const auto closed = co_await p.store.close();
  CHECK(closed.has_value());
}

template <OpenPlan (*plan)()>
io::Task<void> find_half(StoreProgram& p) {
  const auto opened = co_await p.store.open(plan());
  REQUIRE(opened.has_value());
  CHECK(p.store.start() == 0);
  CHECK(p.store.local_start() == 10);
  CHECK(p.store.first_segment_base() == 10);
  CHECK(p.store.admission().epochs().checkpoint_text() == all_epochs);
  CHECK_FALSE(p.store.tiered().uploaded_end().has_value());
  CHECK(p.errors.lines.empty());
  co_await check_all(p, 10, 20);
  const ReadLimits limits{.from = 9, .upper = 20, .max_bytes = 1000};
  const auto below = co_await p.store.read(limits);
  CHECK(below.error() == StoreError::out_of_range);
}

// KAFKA-15351
TEST_CASE("the start and the epochs of a tiered log outlive its first segments") {
  Box crashed;
  run(crashed.machine, drop_half, tiered());
  run(crashed.machine, find_half<after_crash>, tiered());
  Box stopped;
  run(stopped.machine, drop_half_and_close, tiered());
  CHECK(stopped.machine.disk().content(epoch_file) == all_epochs);
  SUBCASE("as we left it") {}
  SUBCASE("as Apache Kafka leaves it") { stopped.machine.disk().erase(start_file); }
  SUBCASE("with a damaged record of the local start") { stopped.machine.disk().flip_bit(start_file, 21, 0); }
  SUBCASE("without the epoch file") { stopped.machine.disk().erase(epoch_file); }
  SUBCASE("with a wrong epoch of remote records") {
    stopped.machine.disk().put(epoch_file, "0\n4\n0 0\n1 7\n2 10\n3 15\n");
  }
  SUBCASE("with a removed segment that came back") { stopped.machine.disk().put(file_at(0), ""); }
  run(stopped.machine, find_half<after_stop>, tiered());
}

io::Task<void> find_placeholder(StoreProgram& p) {
  const auto opened = co_await p.store.open(after_stop());
  REQUIRE(opened.has_value());
  CHECK(p.store.start() == 0);
  CHECK(p.store.local_start() == 10);
  CHECK(p.store.segments().bytes_of(10) == 0);
  REQUIRE(p.errors.lines.size() == 1);
  CHECK(p.errors.lines[0].contains("is missing, with offsets 10 to 14"));
}

io::Task<void> be_refused(StoreProgram& p) {
  const auto opened = co_await p.store.open(after_stop());
  REQUIRE_FALSE(opened.has_value());
  CHECK(opened.error().cause == OpenFailure::Cause::damage);
}

TEST_CASE("a lost segment of a tiered log is not taken for an uploaded one") {
  Box box;
  run(box.machine, drop_half_and_close, tiered());
  erase_segment(box, 10);
  SUBCASE("the first") { run(box.machine, find_placeholder, tiered()); }
  SUBCASE("all") {
    erase_segment(box, 15);
    run(box.machine, be_refused, tiered());
  }
}

io::Task<void> restore_lost_epochs(StoreProgram& p) {
  const auto opened = co_await p.store.open(after_stop());
  REQUIRE(opened.has_value());
  CHECK(p.store.start() == 0);
  CHECK(p.store.tiered().lacks_remote_epochs());
  p.store.tiered().restore_epochs(*log::EpochCache::from_checkpoint_text("0\n3\n0 0\n1 5\n7 12\n"), 10);
  CHECK_FALSE(p.store.tiered().lacks_remote_epochs());
}

TEST_CASE("a tiered log without any record of its epochs keeps its start") {
  Box box;
  run(box.machine, drop_half_and_close, tiered());
  box.machine.disk().erase(start_file);
  box.machine.disk().erase(epoch_file);
  run(box.machine, restore_lost_epochs, tiered());
  run(box.machine, find_half<after_crash>, tiered());
}

io::Task<void> find_only_local(StoreProgram& p) {
  const auto opened = co_await p.store.open(after_crash());
  REQUIRE(opened.has_value());
  CHECK(p.store.start() == 10);
  CHECK(p.store.admission().epochs().earliest() == log::EpochEntry{2, 10});
}

TEST_CASE("remote records stay gone if tiering was disabled at one start and enabled at the next") {
  Box box;
  run(box.machine, drop_half, tiered());
  run(box.machine, find_only_local);
  run(box.machine, find_only_local, tiered());
}

io::Task<void> drop_on_full_disk(StoreProgram& p) {
  co_await twenty_batches(p);
  co_await drop_below(p, 5);
  p.disk.conditions().full_under = "/";
  co_await drop_below(p, 10);
  p.disk.conditions().full_under = "";
}

TEST_CASE("local retention frees a full disk") {
  Box box;
  run(box.machine, drop_on_full_disk, tiered());
  CHECK_FALSE(box.machine.disk().content(file_at(5)).has_value());
  run(box.machine, find_half<after_crash>, tiered());
}

io::Task<void> cut_to_local_start(StoreProgram& p) {
  co_await drop_half(p);
  p.store.tiered().set_uploaded_end(15);
  auto cut = co_await p.store.truncate_to(7);
  CHECK(cut.error() == StoreError::out_of_range);
  CHECK(p.store.end() == 20);
  cut = co_await p.store.truncate_to(10);
  REQUIRE(cut.has_value());
  CHECK(p.store.start() == 0);
  CHECK(p.store.end() == 10);
  CHECK(p.store.admission().epochs().latest() == log::EpochEntry{1, 5});
  CHECK(p.store.tiered().uploaded_end() == 10);
}

TEST_CASE("a truncation never hides remote records") {
  Box box;
  run(box.machine, cut_to_local_start, tiered());
}

constexpr ProducerId remote_producer = 7;

// The producer's transaction has been open since offset 95.
RemoteHistory history_to_100() {
  log::ProducerTable producers;
  log::ProducerEntry entry;
  entry.epoch = 0;
  entry.txn_first_offset = 95;
  producers.load(remote_producer, entry);
  return {50, 100, *log::EpochCache::from_checkpoint_text("0\n2\n3 15\n4 60\n"),
          Slice::copy_of(log::encode_snapshot(producers))};
}

io::Task<void> restart_behind_remote(StoreProgram& p) {
  const auto opened = co_await p.store.open(after_crash());
  REQUIRE(opened.has_value());
  p.listener.progress = -1;
  const auto restarted = co_await p.store.restart_at(history_to_100());
  REQUIRE(restarted.has_value());
}

io::Task<void> find_old_or_new(StoreProgram& p) {
  const auto opened = co_await p.store.open(after_crash());
  REQUIRE(opened.has_value());
  CHECK(p.errors.lines.empty());
  if (p.store.end() <= 20) {
    CHECK(p.store.start() == 0);
    co_await check_all(p, p.store.local_start(), p.store.end());
    co_return;
  }
  CHECK(p.store.start() == 50);
  CHECK(p.store.local_start() == 100);
  CHECK(p.store.end() == 100);
  CHECK(p.store.admission().epochs().checkpoint_text() == "0\n2\n3 50\n4 60\n");
  CHECK(p.store.admission().last_stable_offset(100) == 95);
}

TEST_CASE("a power cut leaves a log that restarts behind remote records old or new") {
  int interrupted = 0;
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    CAPTURE(seed);
    Box box(seed);
    run(box.machine, drop_half, tiered());
    StoreProgram* running = nullptr;
    box.machine.start({}, [&running](Process& started) -> std::unique_ptr<Program> {
      auto program = std::make_unique<StoreProgram>(started, tiered());
      program->tasks.spawn(restart_behind_remote(*program));
      running = program.get();
      return program;
    });
    while (running == nullptr || running->listener.progress >= 0) box.world.run_for(Duration::from_us(100));
    box.world.run_for(Duration::from_us(125 * static_cast<std::int64_t>(seed)));
    const bool is_done = running->tasks.size() == 0;
    interrupted += is_done ? 0 : 1;
    box.machine.power_cut();
    box.machine.boot();
    run(box.machine, find_old_or_new, tiered());
    if (is_done) CHECK(box.machine.disk().content(file_at(100)).has_value());
  }
  CHECK(interrupted > 30);
  CHECK(interrupted < 150);
}

std::vector<std::uint8_t> abort_marker(Offset offset) {
  const records::BatchOptions options{.base_offset = offset,
                                      .leader_epoch = 4,
                                      .producer_id = remote_producer,
                                      .producer_epoch = 0,
                                      .transactional = true};
  return records::end_txn_batch(options, records::ControlType::abort, 0, 1000);
}

io::Task<void> abort_remote_transaction(StoreProgram& p) {
  co_await restart_behind_remote(p);
  p.add(abort_marker(100));
  p.append(9, 4);
  const auto closed = co_await p.store.close();
  CHECK(closed.has_value());
}

io::Task<void> open_at_110(StoreProgram& p) {
  const OpenPlan plan{.was_closed_cleanly = true, .recovery_point = 110, .log_start = 50, .finds_losses = true};
  const auto opened = co_await p.store.open(plan);
  REQUIRE(opened.has_value());
  co_await p.store.distrust_files(plan);
}

io::Task<void> find_remote_transaction(StoreProgram& p) {
  co_await open_at_110(p);
  const auto checked = co_await p.store.check_txn_index(100, Instant::never());
  CHECK(checked.until > 100);
  CHECK(p.store.aborted_between(95, 96) == std::vector<AbortedTxn>{{remote_producer, 95, 100, 101}});
}

// KAFKA-17801
TEST_CASE("a local marker keeps hiding the remote records of its transaction") {
  Box box;
  run(box.machine, abort_remote_transaction, tiered());
  SUBCASE("with all files") {}
  SUBCASE("without the transaction index") { REQUIRE(box.machine.disk().erase(file_at(100, suffix::txn_index))); }
  run(box.machine, find_remote_transaction, tiered());
}

io::Task<void> scrub_before_reading(StoreProgram& p) {
  co_await open_at_110(p);
  TxnOutcomes outcomes(0);
  const std::vector<std::uint8_t> marker = abort_marker(100);
  outcomes.add(log::facts_of(*records::BatchScanner(marker).next()));
  outcomes.cover(110);
  p.store.editor().check_txn_index_with(outcomes);
  co_await p.store.check_txn_index(100, Instant::never());
  CHECK(p.store.aborted_between(95, 96) == std::vector<AbortedTxn>{{remote_producer, 95, 100, 101}});
}

TEST_CASE("a scrub of the local batches does not vouch for transactions that began in remote records") {
  Box box;
  run(box.machine, abort_remote_transaction, tiered());
  REQUIRE(box.machine.disk().erase(file_at(100, suffix::txn_index)));
  run(box.machine, scrub_before_reading, tiered());
}

// The second segment begins at 105.
io::Task<void> abort_in_second_segment(StoreProgram& p) {
  co_await restart_behind_remote(p);
  p.append(6, 4);
  p.add(abort_marker(106));
  p.append(3, 4);
  const auto closed = co_await p.store.close();
  CHECK(closed.has_value());
}

io::Task<void> check_before_dropping(StoreProgram& p) {
  co_await open_at_110(p);
  co_await p.store.check_txn_index(105, Instant::never());
  co_await drop_below(p, 105);
  co_await p.store.check_txn_index(105, Instant::never());
  CHECK(p.store.aborted_between(95, 96) == std::vector<AbortedTxn>{{remote_producer, 95, 106, 107}});
}

TEST_CASE("a check from a later segment is repeated when that segment becomes the first") {
  Box box;
  run(box.machine, abort_in_second_segment, tiered());
  REQUIRE(box.machine.disk().erase(file_at(105, suffix::txn_index)));
  run(box.machine, check_before_dropping, tiered());
}

io::Task<bool> check_remote_aborts(StoreProgram& p) {
  const TieredLog& log = p.store.tiered();
  co_await p.store.check_txn_index(log.txn_check_offset(), Instant::never());
  co_return log.are_remote_aborts_checked();
}

io::Task<void> open_after_crash(StoreProgram& p) {
  const auto opened = co_await p.store.open(after_crash());
  REQUIRE(opened.has_value());
  co_await p.store.distrust_files(after_crash());
}

io::Task<void> refuse_remote_aborts(StoreProgram& p) {
  co_await open_after_crash(p);
  const auto local = co_await p.store.check_txn_index(p.store.local_start(), Instant::never());
  CHECK(local.until == INT64_MAX);
  const bool is_checked = co_await check_remote_aborts(p);
  CHECK_FALSE(is_checked);
}

io::Task<void> refuse_and_close(StoreProgram& p) {
  co_await refuse_remote_aborts(p);
  const auto closed = co_await p.store.close();
  CHECK(closed.has_value());
}

io::Task<void> refuse_and_drop(StoreProgram& p) {
  co_await refuse_remote_aborts(p);
  p.disk.conditions().full_under = "/";
  co_await drop_below(p, 105);
  p.disk.conditions().full_under = "";
  const bool is_checked = co_await check_remote_aborts(p);
  CHECK_FALSE(is_checked);
}

TEST_CASE("nothing vouches for remote transactions while the first snapshot is lost") {
  Box box;
  run(box.machine, abort_in_second_segment, tiered());
  SUBCASE("missing") { REQUIRE(box.machine.disk().erase(file_at(100, suffix::snapshot))); }
  SUBCASE("damaged") { box.machine.disk().flip_bit(file_at(100, suffix::snapshot), 12, 0); }
  run(box.machine, refuse_and_close, tiered());
  run(box.machine, refuse_and_drop, tiered());
  run(box.machine, refuse_remote_aborts, tiered());
}

io::Task<void> drop_while_unconfirmed(StoreProgram& p) {
  co_await refuse_remote_aborts(p);
  co_await drop_below(p, 15);
  bool is_checked = co_await check_remote_aborts(p);
  CHECK_FALSE(is_checked);
  p.store.tiered().set_empty_snapshot(TieredLog::Snapshot::sound);
  co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_seconds(1));  // a failed check is not repeated sooner
  is_checked = co_await check_remote_aborts(p);
  CHECK(is_checked);
}

TEST_CASE("an unconfirmed snapshot delays neither local reads nor the removal of segments without producers") {
  Box box;
  run(box.machine, drop_half, tiered());
  run(box.machine, drop_while_unconfirmed, tiered());
}

io::Task<void> drop_only_for_space(StoreProgram& p) {
  co_await open_at_110(p);
  p.store.tiered().set_uploaded_end(105);
  const bool is_dropped = co_await p.store.tiered().drop_local(105);
  CHECK_FALSE(is_dropped);
  DiskBudget budget;
  budget.start_reclaiming();
  p.store.disk().budget = &budget;
  co_await drop_below(p, 105);
  p.store.disk().budget = nullptr;
}

// KAFKA-14467
TEST_CASE("a snapshot with producers does not become the first after an unconfirmed one") {
  Box box;
  run(box.machine, abort_in_second_segment, tiered());
  const std::vector<std::uint8_t> empty = log::encode_snapshot(log::ProducerTable());
  box.machine.disk().put(file_at(100, suffix::snapshot), std::string(as_text(empty)));
  run(box.machine, drop_only_for_space, tiered());
  CHECK_FALSE(box.machine.disk().content(file_at(105, suffix::snapshot)).has_value());
  run(box.machine, refuse_remote_aborts, tiered());
}

TEST_CASE("a clean stop of an empty log does not replace its lost snapshot") {
  Box box;
  run(box.machine, restart_behind_remote, tiered());
  REQUIRE(box.machine.disk().erase(file_at(100, suffix::snapshot)));
  run(box.machine, refuse_and_close, tiered());
  run(box.machine, refuse_remote_aborts, tiered());
}

io::Task<void> truncate_without_snapshot(StoreProgram& p) {
  co_await restart_behind_remote(p);
  p.append(3, 4);
  REQUIRE(p.store.tiered().are_remote_aborts_checked());
  REQUIRE(p.disk.erase(file_at(100, suffix::snapshot)));
  const auto cut = co_await p.store.truncate_to(101);
  REQUIRE(cut.has_value());
  const bool is_checked = co_await check_remote_aborts(p);
  CHECK_FALSE(is_checked);
}

TEST_CASE("a truncation notices that the first snapshot is lost") {
  Box box;
  run(box.machine, truncate_without_snapshot, tiered());
}

io::Task<bool> restore_at_100(StoreProgram& p, std::function<bool()> is_wanted) {
  TieredLog& log = p.store.tiered();
  const auto is_restored = co_await log.restore_producers(history_to_100(), std::move(is_wanted));
  REQUIRE(is_restored.has_value());
  co_return *is_restored;
}

io::Task<void> append_and_abort_at_130(StoreProgram& p) {
  while (p.store.end() < 130) {
    p.append(1, 4);
    co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_us(p.reactor.random().between(0, 8000)));
  }
  p.add(abort_marker(130));
  p.append(1, 4);
}

io::Task<void> restore_while_appending(StoreProgram& p) {
  co_await open_after_crash(p);
  p.tasks.spawn(append_and_abort_at_130(p));
  const auto always = [] { return true; };
  const bool is_restored = co_await restore_at_100(p, always);
  REQUIRE(is_restored);
  CHECK(p.store.admission().producers().first_undecided_offset() ==
        (p.store.end() <= 130 ? std::optional<Offset>(95) : std::nullopt));
  co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_seconds(1));
  const bool is_checked = co_await check_remote_aborts(p);
  CHECK(is_checked);
  CHECK(p.store.aborted_between(95, 96) == std::vector<AbortedTxn>{{remote_producer, 95, 130, 131}});
  for (Offset offset = 100; offset <= 130; ++offset) {
    const auto snapshot = p.disk.content(file_at(offset, suffix::snapshot));
    REQUIRE(snapshot.has_value() == (p.store.segment_base_of(offset) == offset));
    log::ProducerTable producers;
    if (!snapshot.has_value()) continue;
    REQUIRE(log::load_snapshot(as_bytes(*snapshot), offset, {}, 0, producers).has_value());
    CHECK(producers.first_undecided_offset() == 95);
  }
}

io::Task<void> leave_transaction_open(StoreProgram& p) {
  co_await restart_behind_remote(p);
  p.append(7, 4);
  const auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
}

TEST_CASE("restoring the first snapshot corrects producers, snapshots and indexes while appends go on") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Box box(seed);
    run(box.machine, leave_transaction_open, tiered());
    REQUIRE(box.machine.disk().erase(file_at(100, suffix::snapshot)));
    run(box.machine, refuse_and_close, tiered());
    run(box.machine, restore_while_appending, tiered());
  }
}

io::Task<void> interrupt_at_each_step(StoreProgram& p) {
  co_await open_after_crash(p);
  int steps_max = 0;
  for (bool is_restored = false; !is_restored; ++steps_max) {
    int steps = 0;
    const auto has_steps_left = [&] { return steps++ < steps_max; };
    is_restored = co_await restore_at_100(p, has_steps_left);
    const bool is_checked = co_await check_remote_aborts(p);
    REQUIRE(is_checked == is_restored);
  }
  CHECK(steps_max > 4);
  CHECK(p.store.aborted_between(95, 96) == std::vector<AbortedTxn>{{remote_producer, 95, 106, 107}});
}

TEST_CASE("an interrupted restoration leaves the first snapshot lost") {
  Box box;
  run(box.machine, abort_in_second_segment, tiered());
  REQUIRE(box.machine.disk().erase(file_at(100, suffix::snapshot)));
  run(box.machine, interrupt_at_each_step, tiered());
}

// Batches from `first` on. Only those from 57 on have a leader epoch.
template <Offset First>
io::Task<void> find_start_of_copy(StoreProgram& p) {
  const auto opened = co_await p.store.open(after_crash());
  REQUIRE(opened.has_value());
  for (Offset offset = First; offset <= 57; ++offset)
    p.add(records::single_record_batch({.base_offset = offset, .leader_epoch = offset < 57 ? no_epoch : 3}, {}));
  const auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
  const std::vector<LogStore::Deletable> leaving = co_await p.store.find_deletable(58);
  const bool is_raised = !leaving.empty() && !leaving.back().keeps_start;
  REQUIRE(is_raised == (First == 57));
  if (is_raised) CHECK(leaving.back().end == 57);
}

TEST_CASE("retention raises the start of a tiered log to its first epoch only if no record lies before it") {
  Box box;
  SUBCASE("copied after compaction") { run(box.machine, find_start_of_copy<57>, tiered()); }
  SUBCASE("with a record that has no epoch") { run(box.machine, find_start_of_copy<56>, tiered()); }
}

}  // namespace
}  // namespace highwater::engine
