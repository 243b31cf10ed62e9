#include "broker/machines/quota/replication_throttle.h"

#include <doctest/doctest.h>

namespace highwater::quota {
namespace {

const Uuid topic = Uuid::from_halves(1, 2);

TEST_CASE("a list of throttled replicas names partitions of this broker") {
  ReplicationThrottle throttle;
  throttle.set_topic(topic, throttled_on("0:1,1:2,12:1,x,3,4:", 1));
  CHECK(throttle.covers({topic, 0}));
  CHECK(throttle.covers({topic, 12}));
  for (const std::int32_t index : {1, 2, 3, 4}) CHECK_FALSE(throttle.covers({topic, index}));
  throttle.set_topic(topic, throttled_on("*", 1));
  CHECK(throttle.covers({topic, 4}));
  throttle.set_topic(topic, throttled_on("", 1));
  CHECK_FALSE(throttle.covers({topic, 0}));
}

TEST_CASE("throttles with one account keep to the rate together") {
  const auto account = std::make_shared<ThrottleAccount>();
  const Instant now = Instant() + Duration::from_seconds(100);
  ReplicationThrottle first, second;
  for (ReplicationThrottle* throttle : {&first, &second}) {
    throttle->set_account(account);
    throttle->set_rate(1000);
  }
  first.record(9000, now);
  CHECK_FALSE(first.is_exceeded(now));
  second.record(2000, now);
  CHECK(first.is_exceeded(now));
  CHECK(second.pause(now) == Duration::from_seconds(1));
}

TEST_CASE("what is given in a burst is held back until the rate is right again") {
  ReplicationThrottle throttle;
  Instant now = Instant() + Duration::from_seconds(100);
  throttle.record(std::size_t{1} << 30, now);
  CHECK_FALSE(throttle.is_exceeded(now));
  CHECK(throttle.pause(now) == Duration{});
  throttle.set_rate(1000);
  CHECK(throttle.is_exceeded(now));
  CHECK(throttle.pause(now) > Duration::from_seconds(5));
  now = now + Duration::from_seconds(12);
  CHECK_FALSE(throttle.is_exceeded(now));
  std::size_t given = 0;
  for (int ms = 0; ms < 60'000; ms += 100, now = now + Duration::from_ms(100)) {
    if (throttle.is_exceeded(now)) continue;
    throttle.record(500, now);
    given += 500;
  }
  CHECK(given > 55'000);
  CHECK(given < 75'000);
}

}  // namespace
}  // namespace highwater::quota
