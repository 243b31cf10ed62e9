#include "broker/engine/replication/replica_manager/deadlines.h"

#include <doctest/doctest.h>

#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

struct CountedDeadline final : Deadline {
  void on_deadline() override { ++passed; }
  int passed = 0;
};

TEST_CASE("short deadlines do not multiply the timer of a long one") {
  Rig rig;
  rig.run([](TestNode& node) -> io::Task<void> {
    io::Reactor& reactor = node.reactor();
    Deadlines deadlines(reactor);
    CountedDeadline distant;
    CountedDeadline near;
    const Instant end = reactor.now() + Duration::from_seconds(30);
    deadlines.set(end, distant);
    for (int i = 0; i < 100; ++i) {
      deadlines.set(reactor.now() + Duration::from_ms(10), near);
      co_await reactor.sleep_until(reactor.now() + Duration::from_ms(100));
    }
    CHECK(near.passed == 100);
    CHECK(distant.passed == 0);
    CHECK(deadlines.timers() == 1);
    co_await reactor.sleep_until(end + Duration::from_ms(100));
    CHECK(distant.passed == 1);
    CHECK(deadlines.timers() == 0);
  });
}

}  // namespace
}  // namespace highwater::engine
