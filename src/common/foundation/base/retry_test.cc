#include "common/foundation/base/retry.h"

#include <doctest/doctest.h>

namespace highwater {

TEST_CASE("the delay of a retry doubles up to the longest, and starts over after a success") {
  Retry retry({Duration::from_ms(10), Duration::from_ms(50)});
  for (const int ms : {10, 20, 40, 50, 50}) CHECK(retry.next_delay().ms() == ms);
  CHECK(retry.failures() == 5);
  retry.reset();
  CHECK(retry.next_delay().ms() == 10);
}

TEST_CASE("the delay of a retry never exceeds the longest, and does not overflow") {
  CHECK(Retry({Duration{9}, Duration{4}}).next_delay() == Duration{4});
  Retry endless({Duration{1}, Duration{INT64_MAX}});
  for (int i = 0; i < 100; ++i) endless.next_delay();
  CHECK(endless.next_delay() == Duration{INT64_MAX});
}

TEST_CASE("no attempt is planned at or after the deadline") {
  Retry retry({Duration{10}, Duration{100}}, Instant{70});
  CHECK(retry.next_attempt(Instant{0}) == Instant{10});
  CHECK(retry.next_attempt(Instant{10}) == Instant{30});
  CHECK_FALSE(retry.next_attempt(Instant{30}).has_value());
  CHECK_FALSE(retry.is_over(Instant{69}));
  CHECK(retry.is_over(Instant{70}));
}

TEST_CASE("a cancellation ends a retry that has no deadline") {
  std::stop_source source;
  Retry retry({Duration{1}, Duration{1}}, Instant::never(), source.get_token());
  CHECK(retry.next_attempt(Instant{0}).has_value());
  source.request_stop();
  CHECK(retry.is_over(Instant{0}));
  CHECK_FALSE(retry.next_attempt(Instant{0}).has_value());
}

}  // namespace highwater
