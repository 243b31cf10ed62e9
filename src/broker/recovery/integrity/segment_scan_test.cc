#include "broker/recovery/integrity/segment_scan.h"

#include <doctest/doctest.h>

#include "broker/engine/log/storage/test_store.h"

namespace highwater::engine {
namespace {

constexpr const char* first_segment = "/log/00000000000000000000.log";
constexpr std::size_t small_batch = 69;  // of a record with one byte

io::Task<ScanReport> scan_first(StoreProgram& p) {
  const SegmentView segments = p.store.segments();
  const Segment& segment = segments.holding(0);
  const BatchRules rules{.limit = segments.limit_of(segment), .epochs = p.store.admission().epochs()};
  const ScanExtent extent{.end = segment.written, .window_bytes = 100};
  ScanObserver observer;
  auto report = co_await scan_segment(p.reactor, segment.log, extent, rules, observer);
  REQUIRE(report.has_value());
  co_return *report;
}

io::Task<void> open_empty(StoreProgram& p) {
  const auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
}

io::Task<void> flip_every_bit(StoreProgram& p) {
  co_await open_empty(p);
  p.append(4, 3, 1);
  (void)co_await p.store.flush();
  REQUIRE(p.store.segments().size_bytes() == 4 * small_batch);
  ScanReport report = co_await scan_first(p);
  CHECK(report.damage.empty());
  for (std::size_t bit = 0; bit < 4 * small_batch * 8; ++bit) {
    CAPTURE(bit);
    p.disk.flip_bit(first_segment, bit / 8, static_cast<int>(bit % 8));
    report = co_await scan_first(p);
    p.disk.flip_bit(first_segment, bit / 8, static_cast<int>(bit % 8));
    REQUIRE(report.damage.size() == 1);
    const DamagedRange& range = report.damage.front();
    REQUIRE((range.begin <= bit / 8 && bit / 8 < range.end && range.end - range.begin <= 2 * small_batch));
    REQUIRE(range.begin == static_cast<std::size_t>(range.first) * small_batch);
    REQUIRE(range.end == static_cast<std::size_t>(range.past) * small_batch);
  }
}

TEST_CASE("every flipped bit of a segment is found, with the bytes and offsets that it affects") {
  Box box;
  run(box.machine, flip_every_bit);
}

io::Task<void> raise_base_offset(StoreProgram& p) {
  co_await open_empty(p);
  p.append(4, 0, 1);
  (void)co_await p.store.flush();
  p.disk.flip_bit(first_segment, small_batch + 7, 1);  // from 1 to 3
  PooledFile file(p.shared.files, std::string(first_segment));
  const ScanExtent extent{.end = 4 * small_batch};
  for (const bool has_gaps : {false, true}) {
    BatchRules rules{.limit = 4};
    if (!has_gaps) rules.gaps = Gaps::none;
    ScanObserver observer;
    const auto report = co_await scan_segment(p.reactor, file, extent, rules, observer);
    REQUIRE(report.value().damage.size() == 1);
    CHECK(report->damage.front().first == 1);
    CHECK(report->damage.front().past == (has_gaps ? 3 : 2));
  }
}

TEST_CASE("a raised base offset puts the next batch in doubt only if the log may have gaps") {
  Box box;
  run(box.machine, raise_base_offset);
}

io::Task<void> lose_batches(StoreProgram& p) {
  co_await open_empty(p);
  p.append(4, 0, 1);
  (void)co_await p.store.flush();
  const std::string whole = p.disk.content(first_segment).value_or("");
  const BatchRules rules{.limit = 4, .gaps = Gaps::none};
  for (std::size_t first = 0; first < 4; ++first) {
    for (std::size_t past = first + 1; past <= 4; ++past) {
      const std::string rest = whole.substr(0, first * small_batch) + whole.substr(past * small_batch);
      p.disk.put("/copy", rest);
      PooledFile file(p.shared.files, "/copy");
      const ScanExtent extent{.end = rest.size()};
      ScanObserver observer;
      const auto report = co_await scan_segment(p.reactor, file, extent, rules, observer);
      REQUIRE(report.value().damage.size() == 1);
      const DamagedRange& range = report->damage.front();
      CHECK((range.fault == Fault::missing && range.begin == first * small_batch && range.end == range.begin));
      CHECK((range.first == static_cast<Offset>(first) && range.past == static_cast<Offset>(past)));
    }
  }
}

TEST_CASE("batches that are missing from a log without gaps are found, wherever they were") {
  Box box;
  run(box.machine, lose_batches);
}

io::Task<void> break_one_block(StoreProgram& p) {
  co_await open_empty(p);
  p.append(40);
  (void)co_await p.store.flush();
  p.disk.break_block(first_segment, 5000);
  const ScanReport report = co_await scan_first(p);
  REQUIRE(report.damage.size() == 1);
  const DamagedRange& range = report.damage.front();
  CHECK(range.fault == Fault::unreadable);
  CHECK((range.first == 4096 / 370 && range.past == 8192 / 370 + 1));
  CHECK_FALSE(p.listener.fenced);
}

TEST_CASE("a block that cannot be read damages only the batches that touch it") {
  Box box;
  run(box.machine, break_one_block, {});
}

io::Task<void> look_up_in_damaged_log(StoreProgram& p) {
  co_await open_empty(p);
  p.append(4, 0, 1);
  (void)co_await p.store.flush();
  for (std::size_t bit = small_batch * 8; bit < 2 * small_batch * 8; ++bit) {
    CAPTURE(bit);
    p.disk.flip_bit(first_segment, bit / 8, static_cast<int>(bit % 8));
    const auto found = co_await p.store.find_by_time(1001, 4);
    p.disk.flip_bit(first_segment, bit / 8, static_cast<int>(bit % 8));
    REQUIRE((!found.has_value() || found->value_or(LogStore::Found{}).offset == 1));
  }
}

TEST_CASE("a lookup by time fails at a damaged batch instead of returning a wrong offset") {
  Box box;
  run(box.machine, look_up_in_damaged_log);
}

std::vector<std::uint8_t> batch_at(Offset offset, ByteView value, Epoch epoch = 0) {
  records::BatchOptions options;
  options.base_offset = offset;
  options.leader_epoch = epoch;
  records::NewRecord record;
  record.value = records::Nullable::of(value);
  return records::single_record_batch(options, record);
}

io::Task<void> hide_batch_in_value(StoreProgram& p) {
  co_await open_empty(p);
  const auto outer = batch_at(0, batch_at(1, as_bytes("forged")));
  p.add(outer);
  p.append(2);
  (void)co_await p.store.flush();
  p.disk.flip_bit(first_segment, records::header::length, 6);
  const ScanReport report = co_await scan_first(p);
  REQUIRE(report.damage.size() == 1);
  CHECK(report.damage.front().begin == 0);
  CHECK(report.damage.front().end >= outer.size());
}

TEST_CASE("a batch inside the value of a damaged record does not become part of the log") {
  Box box;
  run(box.machine, hide_batch_in_value);
}

io::Task<void> move_batch_into_earlier_epoch(StoreProgram& p) {
  co_await open_empty(p);
  p.add(batch_at(0, as_bytes("v"), 0));
  p.add(batch_at(12, as_bytes("v"), 1));
  p.add(batch_at(13, as_bytes("v"), 1));
  (void)co_await p.store.flush();
  p.disk.flip_bit(first_segment, small_batch + 7, 3);  // 12 becomes 4
  const ScanReport report = co_await scan_first(p);
  REQUIRE(report.damage.size() == 1);
  CHECK(report.damage.front().fault == Fault::leader_epoch);
  CHECK_FALSE(report.damage.front().only_batch.has_value());
}

// The repair would ask for the batch at the wrong offset, find it compacted away, and drop ours.
TEST_CASE("a base offset that moved within a gap into another epoch does not identify its batch") {
  Box box;
  run(box.machine, move_batch_into_earlier_epoch);
}

TEST_CASE("a read ends before a batch whose offset follows a gap and is not confirmed") {
  const auto prefix_of = [](std::initializer_list<Offset> offsets) {
    std::vector<std::uint8_t> bytes;
    for (const Offset offset : offsets)
      for (const std::uint8_t byte : batch_at(offset, as_bytes("v"))) bytes.push_back(byte);
    return sound_prefix(bytes, {});
  };
  CHECK(prefix_of({5, 6, 7}).next_offset == 8);
  CHECK(prefix_of({5, 9, 10}).next_offset == 11);
  CHECK(prefix_of({5, 9, 20}).next_offset == 10);
  const SoundPrefix moved = prefix_of({5, 70, 7});
  CHECK((moved.next_offset == 6 && moved.bytes == small_batch && moved.has_fault));
}

io::Task<void> refuse_after_crash(StoreProgram& p) {
  const auto opened = co_await p.store.open(unclean(20));
  REQUIRE(!opened.has_value());
  CHECK(opened.error().cause == OpenFailure::Cause::damage);
}

io::Task<void> refuse_after_stop(StoreProgram& p) {
  const OpenPlan plan{.was_closed_cleanly = true, .recovery_point = 20};
  const auto opened = co_await p.store.open(plan);
  REQUIRE(!opened.has_value());
  CHECK(opened.error().cause == OpenFailure::Cause::damage);
}

TEST_CASE("a base offset that jumps upwards neither cuts a log nor moves its end") {
  const char* last_segment = "/log/00000000000000000015.log";
  for (const bool is_compacted : {false, true}) {
    for (const auto& [number, script] :
         {std::pair{2U, &refuse_after_crash}, std::pair{4U, &refuse_after_crash}, std::pair{4U, &refuse_after_stop}}) {
      Box box;
      run(box.machine, twenty_batches_closed);
      REQUIRE(box.machine.disk().flip_bit(last_segment, number * 370 + 6, 2));
      const auto damaged = box.machine.disk().content(last_segment);
      configs::TopicSettings settings = small_segments();
      settings.cleanup_compact = is_compacted;
      run(box.machine, script, settings);
      CHECK(box.machine.disk().content(last_segment) == damaged);
    }
  }
}

}  // namespace
}  // namespace highwater::engine
