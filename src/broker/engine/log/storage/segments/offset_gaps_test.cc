// Logs with holes in their offsets, as the followers of compacted logs have them.
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/test_store.h"

namespace highwater::engine {
namespace {

io::Task<void> watch_ends(StoreProgram& p) {
  for (int i = 0; i < 2000; ++i) {
    REQUIRE(p.store.durable_end() <= p.store.written_end());
    co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_us(10));
  }
}

io::Task<void> append_behind_gap(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  p.append(5);
  p.tasks.spawn(watch_ends(p));
  co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(5));
  const std::string value(1000, 'x');
  records::BatchOptions options;
  options.base_offset = 50;
  p.add(records::single_record_batch(options, {.timestamp = 1000, .value = records::Nullable::of(as_bytes(value))}));
  while (p.store.written_end() != 51) co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(1));
  CHECK(p.store.segment_base_of(50) == 50);
}

// Else a start after a power cut would miss what never was.
TEST_CASE("a gap between two segments counts as durable only when what lies behind it is written") {
  configs::TopicSettings settings = small_segments();
  settings.durability = configs::Durability::page_cache;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Box box(seed);
    run(box.machine, append_behind_gap, settings);
  }
}

// Five batches fit into a segment, so batch 4 is the last of its file.
template <std::uint64_t damaged>
io::Task<void> truncate_behind_damage(StoreProgram& p) {
  constexpr const char* path = "/log/00000000000000000000.log";
  constexpr std::uint64_t batch_bytes = 370;
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  p.append(8);
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
  REQUIRE(p.disk.flip_bit(path, damaged * batch_bytes + 6, 0));
  auto cut = co_await p.store.truncate_to(damaged + 1);
  REQUIRE(cut.has_value());
  CHECK(p.store.end() == damaged + 1);
  CHECK(p.disk.content(path)->size() == (damaged + 1) * batch_bytes);
}

TEST_CASE("truncation keeps an earlier batch whose base offset was damaged upwards") {
  for (const Script script : {&truncate_behind_damage<0>, &truncate_behind_damage<2>, &truncate_behind_damage<4>}) {
    Box box;
    run(box.machine, script);
  }
}

// Segment 0 holds the offsets 0, 2 and 3, and the next one begins at 6.
io::Task<void> write_compacted(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  const std::string value(500, 'x');
  for (const Offset offset : {0, 2, 3, 6}) {
    records::BatchOptions options;
    options.base_offset = offset;
    p.add(records::single_record_batch(options, {.timestamp = 1000, .value = records::Nullable::of(as_bytes(value))}));
  }
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
  REQUIRE(p.store.segment_base_of(6) == 6);
}

template <Offset recovery_point>
io::Task<void> recover_whole(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(recovery_point));
  REQUIRE(opened.has_value());
  CHECK(p.store.end() == 7);
}

TEST_CASE("a log opens after a crash although compaction removed the batch before its recovery point") {
  configs::TopicSettings settings = small_segments();
  settings.cleanup_compact = true;
  for (const Script recover : {&recover_whole<2>, &recover_whole<4>, &recover_whole<5>}) {
    Box box;
    run(box.machine, write_compacted, settings);
    run(box.machine, recover, settings);
  }
}

// Every batch but the first follows a gap.
io::Task<void> write_gaps(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  for (const Offset offset : {0, 2, 4, 6})
    p.add(records::single_record_batch({.base_offset = offset}, {.timestamp = 1000}));
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
}

io::Task<void> refuse_last_batch(StoreProgram& p) {
  const OpenPlan plan{.finds_losses = true};
  const auto opened = co_await p.store.open(plan);
  REQUIRE_FALSE(opened.has_value());
  CHECK(opened.error().refused_for == recovery::Cause::unconfirmed_offset);
}

template <Offset end>
io::Task<void> cut_last_batch(StoreProgram& p) {
  const OpenPlan plan{.finds_losses = true, .has_other_leader = true};
  const auto opened = co_await p.store.open(plan);
  REQUIRE(opened.has_value());
  CHECK(opened->has_suspect_marker);
  CHECK(p.store.end() == end);
}

TEST_CASE("a raised base offset in the last batch of a compacted log is not taken for a gap") {
  configs::TopicSettings settings = small_segments();
  settings.cleanup_compact = true;
  Box box;
  run(box.machine, twenty_batches, settings);
  constexpr const char* path = "/log/00000000000000000015.log";
  REQUIRE(box.machine.disk().flip_bit(path, 4 * 370 + 7, 5));
  run(box.machine, refuse_last_batch, settings);
  CHECK(box.machine.disk().content(path)->size() == 5 * 370);
  const std::string batch = box.machine.disk().content(path)->substr(std::size_t{4} * 370);
  run(box.machine, cut_last_batch<19>, settings);
  const auto root = box.machine.disk().list("/");
  const auto kept =
      std::ranges::find_if(*root, [](const auto& entry) { return entry.name.ends_with(set_aside_ending); });
  REQUIRE(kept != root->end());
  CHECK(box.machine.disk().content("/" + kept->name) == batch);
}

TEST_CASE("of many batches behind gaps, only the last one is fetched again") {
  configs::TopicSettings settings = small_segments();
  settings.cleanup_compact = true;
  Box box;
  run(box.machine, write_gaps, settings);
  run(box.machine, cut_last_batch<5>, settings);
}

// Segments begin at 0, 3, 6 and 9. The producer has only offset 5.
io::Task<void> write_with_producer(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  co_await p.store.distrust_files(unclean(0));
  p.append(5, 0, 500);
  const std::string value(500, 'x');
  const records::NewRecord record{.timestamp = p.reactor.wall_now().ms,
                                  .value = records::Nullable::of(as_bytes(value))};
  p.add(records::single_record_batch(
      {.base_offset = 5, .leader_epoch = 0, .producer_id = 7, .producer_epoch = 0, .base_sequence = 0}, record));
  p.append(4, 0, 500);
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
  REQUIRE(p.store.segment_base_of(5) == 3);
  REQUIRE(p.store.segments().count() == 4);
}

io::Task<void> find_producer(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  const auto producer = p.store.admission().producers().find(7);
  REQUIRE(producer.has_value());
  CHECK(producer->last_offset() == 5);
}

TEST_CASE("recovery keeps the producers of a damaged segment of a compacted log") {
  constexpr const char* path = "/log/00000000000000000003.log";
  configs::TopicSettings settings = small_segments();
  settings.cleanup_compact = true;
  settings.segment_ms = INT64_MAX;
  Box box;
  run(box.machine, write_with_producer, settings);
  Disk& disk = box.machine.disk();
  SUBCASE("missing") { REQUIRE(disk.remove(path).has_value()); }
  SUBCASE("empty") { REQUIRE(disk.put(path, "")); }
  SUBCASE("older") { REQUIRE(disk.put(path, disk.content(path)->substr(0, disk.content(path)->size() / 3))); }
  for (int start = 0; start < 2; ++start) run(box.machine, find_producer, settings);
}

io::Task<void> begin_exchange_of_first(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  LogState state({p.reactor, p.shared, p.counters, Logger(p.errors, "test")}, "/log", p.store.settings(), p.tasks);
  const SegmentView segments = p.store.segments();
  for (const Segment* at = segments.after(no_offset); at != nullptr; at = segments.after(at->base)) {
    Segment& copy = *state.segments.emplace_back(p.store.editor().make_segment(at->base));
    copy.size = copy.written = at->written;
    copy.sealed = at->sealed;
  }
  SegmentExtents extents(state);
  co_await extents.load(unclean(0));
  CHECK(extents.contradicted().empty());
  auto begun = co_await extents.begin_change(0, 0);
  REQUIRE(begun.has_value());
}

io::Task<void> doubt_first(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  co_await p.store.distrust_files(unclean(0));
  CHECK(p.store.editor().contradicted() == std::vector<Offset>{0});
}

TEST_CASE("a missing segment is noticed after a crash during the compaction of the one before it") {
  configs::TopicSettings settings = small_segments();
  settings.cleanup_compact = true;
  Box box;
  run(box.machine, twenty_batches, settings);
  for (int start = 0; start < 2; ++start) run(box.machine, begin_exchange_of_first, settings);
  REQUIRE(box.machine.disk().remove("/log/00000000000000000005.log").has_value());
  for (int start = 0; start < 2; ++start) run(box.machine, doubt_first, settings);
}

template <Offset RecoveryPoint>
io::Task<void> open_shortened(StoreProgram& p) {
  const OpenPlan plan{.recovery_point = RecoveryPoint, .finds_losses = true};
  const auto opened = co_await p.store.open(plan);
  REQUIRE(opened.has_value() == (RecoveryPoint <= 4));
  if (opened.has_value()) CHECK(p.store.end() == 4);
}

TEST_CASE("with page-cache durability a compacted log ends in a closed segment that a power cut has shortened") {
  constexpr const char* path = "/log/00000000000000000003.log";
  configs::TopicSettings settings = small_segments();
  settings.cleanup_compact = true;
  settings.segment_ms = INT64_MAX;
  settings.durability = configs::Durability::page_cache;
  Box box;
  run(box.machine, write_with_producer, settings);
  Disk& disk = box.machine.disk();
  REQUIRE(disk.put(path, disk.content(path)->substr(0, 570)));  // one batch
  run(box.machine, open_shortened<5>, settings);
  run(box.machine, open_shortened<3>, settings);
}

}  // namespace
}  // namespace highwater::engine
