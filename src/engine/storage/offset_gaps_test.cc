// Logs with holes in their offsets, as the followers of compacted logs have them.
#include "engine/storage/test_store.h"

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

}  // namespace
}  // namespace highwater::engine
