#include "engine/storage/tail.h"

#include <doctest/doctest.h>

#include <deque>
#include <vector>

#include "io/file.h"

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
