#include "client/consumer/read_turn.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>

#include "common/foundation/base/reader_share.h"

namespace highwater::client {
namespace {

using Need = ReadTurn::Need;
using State = ReadTurn::State;

// A service with two assured turns.
class TurnsFixture {
 public:
  TurnsFixture() { service_memory = &gauge_; }
  TurnsFixture(const TurnsFixture&) = delete;
  TurnsFixture& operator=(const TurnsFixture&) = delete;
  ~TurnsFixture() { service_memory = nullptr; }

  void use_percent(std::int64_t percent) { gauge_.record_total(gauge_.limit() / 100 * percent); }
  State ask(ReadTurn& turn) const { return turn.update(Need::yes, now); }
  std::ptrdiff_t ask_all() {
    return std::ranges::count_if(readers, [this](ReadTurn& turn) { return ask(turn) == State::granted; });
  }
  void pass(std::int64_t ms) { now = now + Duration::from_ms(ms); }

  Instant now;
  std::deque<ReadTurn> readers = std::deque<ReadTurn>(10);

 private:
  MemoryGauge gauge_{256 << 20};
};

TEST_CASE_FIXTURE(TurnsFixture, "all readers have turns with ample memory, few under pressure, and one at the limit") {
  CHECK(ask_all() == 10);
  pass(600'000);
  CHECK(ask_all() == 10);
  for (ReadTurn& turn : readers) turn.update(Need::no, now);
  CHECK(ask_all() == 10);
  use_percent(61);
  CHECK(ask_all() == 2);
  use_percent(99);
  CHECK(ask_all() == 1);
  CHECK(ask(readers[0]) == State::granted);
  use_percent(10);
  for (int round = 0; round < 10; ++round, pass(20)) ask_all();
  CHECK(ask_all() == 10);
}

TEST_CASE_FIXTURE(TurnsFixture, "readers that never finish get their turns in order, and each turn is longer") {
  use_percent(99);
  ask_all();
  for (const std::int64_t length_ms : {4'000, 8'000}) {
    for (ReadTurn& turn : readers) {
      pass(length_ms - 1);
      REQUIRE(ask(turn) == State::granted);
      pass(1);
      REQUIRE(ask(turn) == State::waiting);
    }
  }
}

TEST_CASE_FIXTURE(TurnsFixture, "a turn passes on when no part of its reader needs it, or when the reader gives way") {
  use_percent(99);
  ReadTurn consumer("worker");
  {
    ReadTurn queues("worker");
    CHECK((ask(queues) == State::granted && ask(consumer) == State::granted));
    CHECK(ask_all() == 0);
    CHECK(consumer.update(Need::no, now) == State::granted);
  }
  CHECK(consumer.update(Need::no, now) == State::none);
  CHECK(ask(readers[0]) == State::granted);
  readers[0].give_way(now);
  CHECK((ask(readers[0]) == State::waiting && ask(readers[1]) == State::granted));
  CHECK(ReadTurn::is_anyone_waiting());
  readers.clear();
  CHECK(!ReadTurn::is_anyone_waiting());
}

}  // namespace
}  // namespace highwater::client
