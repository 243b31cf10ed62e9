#include "broker/engine/log/storage/commit/tail.h"

#include <doctest/doctest.h>

#include <deque>
#include <vector>

namespace highwater::engine {
namespace {

constexpr std::size_t tail_test_batch = 20'000;

// Batches of one offset each, written at once.
void append_written(Tail& tail, Offset from, Offset to) {
  const std::vector<std::uint8_t> batch(tail_test_batch);
  for (Offset offset = from; offset < to; ++offset) {
    tail.append(batch, offset, offset);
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

TEST_CASE("the memory of a tail includes its list of batches") {
  TailMemory memory(48 << 10, 48 << 10);
  Tail tail(memory);
  append_written(tail, 0, 6);  // too few for a chunk that is kept for reuse
  CHECK(memory.held() > memory.used());
  tail.truncate_to(5);
  tail.forget_below(4);
  tail.clear();
  CHECK(memory.held() == 0);
}

TEST_CASE("unwritten batches stay in the tail beyond the budget, and go once they are written") {
  TailMemory memory(4096, 4096);
  Tail tail(memory);
  Tail other(memory);
  append_written(tail, 0, 10);
  tail.clear();  // what was written before says nothing about the same offsets now
  const std::vector<std::uint8_t> batch(tail_test_batch);
  tail.append(batch, 0, 0);
  append_written(other, 0, 1);
  CHECK(reaches_back_to(tail, 0));
  tail.written_up_to(1);
  append_written(other, 1, 2);
  CHECK(!reaches_back_to(tail, 0));
}

}  // namespace highwater::engine
