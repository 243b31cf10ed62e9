#include "broker/machines/replica/fetch_pacer.h"

#include <doctest/doctest.h>

namespace highwater::replica {
namespace {

constexpr Duration configured_wait = Duration::from_ms(500);

Instant after(std::int64_t ms) { return Instant() + Duration::from_ms(1'000 + ms); }

struct Paced : FetchPacer {
  void respond(std::int64_t ms) {
    on_request();
    on_response(after(ms));
  }

  Writes first;
  Writes second;
};

TEST_CASE("after a small response the next fetch waits for the sync, and may then park") {
  Paced pacer;
  pacer.respond(0);
  pacer.on_write(pacer.first, 10, 100);
  CHECK(pacer.next_fetch(after(0)) == after(5));
  pacer.on_committed(pacer.first, 10, after(1));
  CHECK(pacer.next_fetch(after(1)) == after(1));
  CHECK(pacer.wait_max(after(1), configured_wait) == configured_wait);
}

TEST_CASE("a fetch beside a sync that is expected soon does not park") {
  Paced pacer;
  pacer.respond(0);
  pacer.on_write(pacer.first, 10, 1 << 20);
  pacer.on_more_available();
  CHECK(pacer.next_fetch(after(0)) == after(0));
  CHECK(pacer.wait_max(after(0), configured_wait) == Duration{});
  pacer.respond(0);
  CHECK(pacer.next_fetch(after(0)) == after(4));
}

TEST_CASE("an overdue partition holds up neither the fetches nor the reports of another") {
  Paced pacer;
  pacer.respond(0);
  pacer.on_write(pacer.first, 10, 100);
  pacer.on_write(pacer.second, 20, 100);
  pacer.on_committed(pacer.second, 20, after(1));
  CHECK(pacer.next_fetch(after(1)) == after(2));
  pacer.respond(160);
  CHECK(pacer.next_fetch(after(160)) <= after(160));
  CHECK(pacer.wait_max(after(160), configured_wait) == Duration::from_ms(10));

  pacer.respond(165);
  pacer.on_write(pacer.first, 11, 100);
  pacer.on_write(pacer.second, 21, 100);
  pacer.on_committed(pacer.second, 21, after(166));
  CHECK(pacer.next_fetch(after(166)) == after(167));
  CHECK(pacer.wait_max(after(9'000), configured_wait) == Duration::from_ms(50));
  CHECK(pacer.wait_max(after(9'000), Duration::from_ms(1)) == Duration::from_ms(1));
}

TEST_CASE("a disk on which every sync is slow costs no further fetches") {
  Paced pacer;
  for (std::int64_t round = 0; round < 20; ++round) {
    const std::int64_t ms = round * 100;
    pacer.respond(ms);
    pacer.on_write(pacer.first, round + 1, 100);
    if (round >= 4) CHECK(pacer.next_fetch(after(ms)) > after(ms + 20));
    pacer.on_committed(pacer.first, round + 1, after(ms + 20));
  }
}

TEST_CASE("a disk with a long backlog costs a few fetches per sync") {
  Paced pacer;
  int fetches = 0;
  for (std::int64_t round = 0; round < 30; ++round) {
    const std::int64_t began = round * 200;
    pacer.respond(began);
    pacer.on_write(pacer.first, round + 1, 1 << 20);
    fetches = 0;
    for (std::int64_t ms = began; ms < began + 200; ++ms) {
      if (pacer.next_fetch(after(ms)) > after(ms)) continue;
      ++fetches;
      pacer.respond(ms);
    }
    pacer.on_committed(pacer.first, round + 1, after(began + 200));
  }
  CHECK(fetches == 3);
}

TEST_CASE("unsynced bytes first stop their own partition, and then all") {
  Paced pacer;
  pacer.respond(0);
  pacer.on_write(pacer.first, 10, FetchPacer::shared_bytes_max);
  CHECK_FALSE(pacer.may_read(pacer.first));
  CHECK(pacer.may_read(pacer.second));
  pacer.on_write(pacer.second, 10, FetchPacer::bytes_max - FetchPacer::shared_bytes_max);
  pacer.on_more_available();
  CHECK(pacer.next_fetch(after(10'000)) == Instant::never());
  pacer.forget(pacer.first);
  CHECK(pacer.next_fetch(after(10'000)) == after(10'000));
  pacer.on_committed(pacer.second, 10, after(10'000));
  CHECK_FALSE(pacer.has_unsynced());
}

}  // namespace
}  // namespace highwater::replica
