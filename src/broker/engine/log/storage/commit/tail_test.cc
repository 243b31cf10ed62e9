#include "broker/engine/log/storage/commit/tail.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <vector>

#include "broker/engine/log/storage/commit/large_block.h"
#include "common/io/file.h"

namespace highwater::engine {
namespace {

constexpr std::size_t tail_test_batch = 20'000;

// Batches of one offset each, written at once.
void append_written(Tail& tail, Offset from, Offset to) {
  const std::vector<std::uint8_t> batch(tail_test_batch);
  for (Offset offset = from; offset < to; ++offset) {
    tail.append(batch, offset, offset, static_cast<std::uint64_t>(offset) * batch.size());
    tail.written_up_to(offset + 1);
  }
}

bool reaches_back_to(const Tail& tail, Offset offset) {
  return tail.read({.from = offset, .upper = offset + 1, .max_bytes = tail_test_batch}).has_value();
}

// A log that is written directly, with the default budget.
struct DirectTail {
  DirectTail() {
    tail.uncached_up_to(1'000'000);
    append_written(tail, 0, end);
  }
  // Whether it is shared. It lies `gap` bytes behind the place in the block that is aligned as the file is.
  bool append_from(const Slice& block, std::size_t size, std::size_t gap = 0) {
    const ByteView batch = block.view().subspan(position % (block.size() / 2) + gap, size);
    const Tail::Place place = tail.append(batch, end, end, position, block);
    position += size;
    tail.written_up_to(++end);
    return place.chunk.data() + place.start == batch.data();
  }

  TailMemory memory{32 << 20, 1 << 20};
  Tail tail{memory};
  Offset end = 205;
  std::uint64_t position = static_cast<std::uint64_t>(end) * tail_test_batch;
};

Slice filled_block() {
  Slice block = allocate_large_block(large_block_bytes_max);
  std::ranges::fill(block.writable(), 7);
  return block;
}

}  // namespace

TEST_CASE("the tails of many logs stay within the budget of their core") {
  constexpr std::size_t limit = 1 << 20;
  TailMemory memory(limit, 256 << 10);
  std::deque<Tail> tails;
  for (int i = 0; i < 1000; ++i) append_written(tails.emplace_back(memory), 0, 3);
  CHECK(memory.used() <= limit);
  CHECK(reaches_back_to(tails.back(), 0));
  CHECK(!reaches_back_to(tails.front(), 2));
}

TEST_CASE("unwritten batches stay in the tail beyond the budget, and go once they are written") {
  TailMemory memory(4096, 4096);
  Tail tail(memory);
  Tail other(memory);
  append_written(tail, 0, 10);
  tail.clear();  // what was written before says nothing about the same offsets now
  const std::vector<std::uint8_t> batch(tail_test_batch);
  tail.append(batch, 0, 0, 0);
  append_written(other, 0, 1);
  CHECK(reaches_back_to(tail, 0));
  tail.written_up_to(1);
  append_written(other, 1, 2);
  CHECK(!reaches_back_to(tail, 0));
}

TEST_CASE("a tail reaches further back while the page cache lacks its batches") {
  TailMemory memory(8 << 20, 256 << 10);
  Tail tail(memory);
  tail.uncached_up_to(100);
  append_written(tail, 0, 100);
  CHECK(reaches_back_to(tail, 0));
  append_written(tail, 100, 400);
  CHECK(!reaches_back_to(tail, 350));
}

TEST_CASE("only a tail with many directly written bytes uses large blocks") {
  TailMemory memory(32 << 20, 1 << 20);
  Tail cached(memory);
  append_written(cached, 0, 500);
  CHECK(cached.large_block_bytes() == 0);
  Tail direct(memory);
  direct.uncached_up_to(1000);
  append_written(direct, 0, 100);
  CHECK(direct.large_block_bytes() == 0);
  append_written(direct, 100, 500);
  const std::vector<std::uint8_t> batch(tail_test_batch);
  const Tail::Place place = direct.append(batch, 500, 500, 500 * tail_test_batch);
  CHECK(place.chunk.size() == large_block_bytes_max);
  CHECK(Tail::is_aligned(place.chunk, place.start, 500 * tail_test_batch));
}

TEST_CASE("a tail shares a block in which a batch is aligned, counts all of it, and never writes into it") {
  DirectTail log;
  const Slice block = filled_block();
  for (int i = 0; i < 12; ++i) CHECK(!log.append_from(block, 50'000, 1));
  const std::size_t before = log.memory.used();
  CHECK(log.append_from(block, 50'000));
  CHECK(log.append_from(block, 50'000));
  CHECK(log.memory.used() == before + block.size());
  const auto read = log.tail.read({.from = log.end - 2, .upper = log.end, .max_bytes = 100'000});
  CHECK(read.value().slices.size() == 1);
  log.tail.append(std::vector<std::uint8_t>(100), log.end, log.end, log.position, block);
  CHECK(std::ranges::all_of(block.view(), [](std::uint8_t byte) { return byte == 7; }));
  log.tail.clear();
  CHECK(log.memory.used() == 0);
}

TEST_CASE("small batches cannot each keep a large block in a tail") {
  DirectTail log;
  const std::size_t before = log.memory.used();
  int shared = 0;
  std::vector<Slice> blocks{filled_block(), filled_block()};
  for (std::size_t i = 0; i < 100; ++i) shared += log.append_from(blocks[i % 2], 1000) ? 1 : 0;
  CHECK(shared <= 1);
  CHECK(log.memory.used() <= before + 2 * large_block_bytes_max);
}

TEST_CASE("a busy tail lays batches out as their file does") {
  TailMemory memory(8 << 20, 256 << 10);
  Tail tail(memory);
  append_written(tail, 0, 10);
  const std::vector<std::uint8_t> batch(tail_test_batch);
  for (Offset offset = 10; offset < 100; ++offset) {
    const std::uint64_t position = static_cast<std::uint64_t>(offset) * batch.size();
    const Tail::Place place = tail.append(batch, offset, offset, position);
    CHECK(Tail::is_aligned(place.chunk, place.start, position));
    CHECK((reinterpret_cast<std::uintptr_t>(place.chunk.data() + place.start) - position) % io::direct_unit == 0);
    tail.written_up_to(offset + 1);
  }
}

}  // namespace highwater::engine
