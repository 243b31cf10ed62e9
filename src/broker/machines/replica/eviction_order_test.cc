#include "broker/machines/replica/eviction_order.h"

#include <doctest/doctest.h>

namespace highwater::replica {
namespace {

TEST_CASE("the oldest segments of all cores go, and no more than end the shortage") {
  EvictionOrder order;
  const std::size_t first = order.join();
  const std::size_t second = order.join();
  const Instant now;
  order.offer(first, {{10, 100}, {40, 100}, {50, 100}}, now);
  order.offer(second, {{20, 100}, {30, 100}, {40, 100}}, now);
  const auto shares = [&](std::int64_t bytes) {
    return (10 * order.share_of(first, bytes, now)) + order.share_of(second, bytes, now);
  };
  CHECK(shares(0) == 0);
  CHECK(shares(1) == 10);
  CHECK(shares(300) == 12);
  CHECK(shares(301) == 22);
  CHECK(shares(1000) == 33);
}

TEST_CASE("a core that no longer offers its segments holds up no other") {
  EvictionOrder order;
  const std::size_t stalled = order.join();
  const std::size_t running = order.join();
  order.offer(stalled, {{10, 100}}, Instant());
  order.offer(running, {{20, 100}}, Instant());
  CHECK(order.share_of(running, 100, Instant()) == 0);
  CHECK(order.share_of(running, 100, Instant() + EvictionOrder::offer_time) == 1);
}

}  // namespace
}  // namespace highwater::replica
