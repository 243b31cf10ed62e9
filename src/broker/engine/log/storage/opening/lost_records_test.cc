// How the log of a partition tells lost records from a torn write, and which start it believes.
#include <doctest/doctest.h>

#include <string>

#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/opening/torn_write.h"
#include "broker/engine/log/storage/test_store.h"

namespace highwater::engine {
namespace {

constexpr std::size_t batch_bytes = 370;

std::string segment_path(const char* base, const char* kind = ".log") {
  return std::string("/log/000000000000000000") + base + kind;
}

std::string last_segment() {
  Box box;
  run(box.machine, twenty_batches);
  return *box.machine.disk().content(segment_path("15"));
}

// Of the batch with this number in the last segment.
bool may_be_torn(const std::string& segment, std::size_t batch) {
  const std::size_t position = batch * batch_bytes;
  return may_be_torn_write({as_bytes(segment).subspan(position), position, 15 + static_cast<Offset>(batch)});
}

TEST_CASE("no flipped bit is taken for a torn write, in the last batch or an earlier one") {
  const std::string whole = last_segment();
  for (const std::size_t batch : {1u, 4u}) {
    for (std::size_t bit = 0; bit < batch_bytes * 8; ++bit) {
      std::string flipped = whole;
      char& byte = flipped[batch * batch_bytes + bit / 8];
      byte = static_cast<char>(byte ^ (1 << (bit % 8)));
      CAPTURE(bit);
      REQUIRE_FALSE(may_be_torn(flipped, batch));
    }
  }
}

TEST_CASE("a file that ends within a batch, or lacks a sector, may be torn whatever follows") {
  const std::string whole = last_segment();
  for (std::size_t left = 1; left < batch_bytes; ++left) REQUIRE(may_be_torn(whole.substr(0, batch_bytes + left), 1));
  CHECK(may_be_torn(std::string(whole).replace(512, 512, 512, '\0'), 1));
  CHECK(may_be_torn(std::string(whole).replace(batch_bytes, 512 - batch_bytes, 512 - batch_bytes, '\0'), 1));
}

TEST_CASE("a small batch that was never written may be torn, although the next one in its sector was") {
  const std::string later = last_segment().substr(batch_bytes);
  CHECK(may_be_torn(std::string(120, '\0') + later, 0));
}

TEST_CASE("a batch within the value of an incomplete one is no evidence of damage") {
  const std::string whole = last_segment();
  const std::string value = whole.substr(batch_bytes);
  records::NewRecord record;
  record.value = records::Nullable::of(as_bytes(value));
  const auto outer = records::single_record_batch({.base_offset = 15}, record);
  CHECK(may_be_torn(std::string(as_text(outer)).substr(0, outer.size() - 100), 0));
}

void truncate_file(Box& box, const std::string& path, std::uint64_t size) {
  auto inode = box.machine.disk().open(path, io::OpenMode::read_write);
  REQUIRE(inode.has_value());
  REQUIRE(box.machine.disk().truncate(**inode, size).has_value());
}

constexpr OpenPlan crashed(Offset high_watermark) { return {.finds_losses = true, .high_watermark = high_watermark}; }

template <OpenPlan plan, Offset segment, Offset known_end>
io::Task<void> is_refused(StoreProgram& p) {
  auto opened = co_await p.store.open(plan);
  REQUIRE_FALSE(opened.has_value());
  CHECK(opened.error().cause == OpenFailure::Cause::damage);
  CHECK(opened.error().segment == segment);
  CHECK(opened.error().known_end == known_end);
}

template <OpenPlan plan, Offset start, Offset end>
io::Task<void> opens(StoreProgram& p) {
  auto opened = co_await p.store.open(plan);
  REQUIRE(opened.has_value());
  CHECK(p.store.start() == start);
  CHECK(p.store.end() == end);
}

configs::TopicSettings page_cache() {
  configs::TopicSettings settings = small_segments();
  settings.durability = configs::Durability::page_cache;
  return settings;
}

TEST_CASE("a flipped bit above all checkpoints is refused, and nothing is cut") {
  Box box;
  run(box.machine, twenty_batches);
  REQUIRE(box.machine.disk().flip_bit(segment_path("15"), batch_bytes + 100, 0));
  run(box.machine, is_refused<crashed(0), 15, 17>);
  run(box.machine, is_refused<crashed(0), 15, 17>, page_cache());
  CHECK(box.machine.disk().content(segment_path("15"))->size() == 5 * batch_bytes);
}

io::Task<void> three_large_batches(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  p.append(3, 0, 10'000);
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
}

io::Task<void> is_refused_as_unreadable(StoreProgram& p) {
  auto opened = co_await p.store.open(crashed(0));
  REQUIRE_FALSE(opened.has_value());
  CHECK(opened.error().cause == OpenFailure::Cause::damage);
  CHECK(opened.error().refused_for == recovery::Cause::unreadable);
  CHECK(opened.error().segment == 0);
  CHECK(opened.error().text.contains("byte 12288"));
}

TEST_CASE("a bad block is damage of its log, not a failure of the disk, and nothing is cut") {
  Box box;
  run(box.machine, three_large_batches, {});
  const std::string before = *box.machine.disk().content(segment_path("00"));
  REQUIRE(box.machine.disk().break_block(segment_path("00"), 15'000));
  run(box.machine, is_refused_as_unreadable, {});
  CHECK(box.machine.disk().content(segment_path("00")) == before);
}

TEST_CASE("a log that ends below its high watermark is refused if each write was synced") {
  for (const std::uint64_t size : {2 * batch_bytes, 2 * batch_bytes + 100}) {
    Box box;
    run(box.machine, twenty_batches);
    truncate_file(box, segment_path("15"), size);
    run(box.machine, is_refused<crashed(20), 15, 20>);
    run(box.machine, opens<crashed(20), 0, 17>, page_cache());
    run(box.machine, opens<crashed(17), 0, 17>);
  }
}

TEST_CASE("a closed segment that ends early is refused if each write was synced, and ends the log otherwise") {
  Box box;
  run(box.machine, twenty_batches);
  truncate_file(box, segment_path("10"), 2 * batch_bytes);
  run(box.machine, is_refused<crashed(0), 10, 15>);
  run(box.machine, opens<crashed(0), 0, 12>, page_cache());
}

io::Task<void> delete_before_two(StoreProgram& p) {
  co_await twenty_batches(p);
  REQUIRE(p.store.move_start(2).has_value());
  co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_seconds(1));
}

constexpr OpenPlan starts(Offset checkpointed, Offset protected_start) {
  return {.recovery_point = 20, .log_start = checkpointed, .finds_losses = true, .protected_start = protected_start};
}

TEST_CASE("one wrong checkpoint of the log start is outvoted, also after a crash") {
  for (const Script script : {&opens<starts(12, 2), 2, 20>, &opens<starts(0, 2), 2, 20>, &opens<starts(2, 0), 2, 20>,
                              &opens<starts(2, 12), 2, 20>, &opens<starts(2, no_offset), 2, 20>}) {
    Box box;
    run(box.machine, delete_before_two);
    run(box.machine, script);
  }
}

TEST_CASE("a missing first segment does not move the log start, and a deleted one does") {
  Box box;
  run(box.machine, twenty_batches);
  REQUIRE(box.machine.disk().remove(segment_path("00")).has_value());
  run(box.machine, opens<starts(0, 0), 0, 20>);
  REQUIRE(box.machine.disk().open(segment_path("00", ".index"), io::OpenMode::create).has_value());
  REQUIRE(box.machine.disk().rename(segment_path("00"), segment_path("00", ".log.deleted")).has_value());
  run(box.machine, opens<starts(0, 0), 5, 20>);
}

io::Task<void> delete_without_checkpoint(StoreProgram& p) {
  co_await twenty_batches(p);
  const bool is_dropped = co_await p.store.drop_files_below(5);
  REQUIRE(is_dropped);
}

TEST_CASE("after a crash, a first segment without its indexes is lost, unless a full disk has deleted it") {
  for (const bool is_deleted : {false, true}) {
    Box box;
    run(box.machine, is_deleted ? delete_without_checkpoint : twenty_batches);
    for (const char* kind : {".log", ".log.deleted", ".index", ".timeindex"})
      (void)box.machine.disk().remove(segment_path("00", kind));
    run(box.machine, is_deleted ? &opens<starts(0, 0), 5, 20> : &opens<starts(0, 0), 0, 20>);
  }
}

TEST_CASE("a protected checkpoint with any flipped bit, or cut short, cannot be read") {
  const OffsetsByName offsets{{{"t", 0}, 1000}};
  const std::string text = protected_checkpoint_text(offsets);
  CHECK(parse_protected_checkpoint(text).value() == offsets);
  for (std::size_t bit = 0; bit < text.size() * 8; ++bit) {
    std::string flipped = text;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << (bit % 8)));
    REQUIRE_FALSE(parse_protected_checkpoint(flipped).has_value());
    REQUIRE_FALSE(parse_protected_checkpoint(text.substr(0, bit / 8)).has_value());
  }
}

}  // namespace
}  // namespace highwater::engine
