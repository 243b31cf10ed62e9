#include "common/io/linux/wait.h"

#include <doctest/doctest.h>

#include <latch>
#include <thread>

#include "common/io/linux/clock.h"

namespace highwater::io {

TEST_CASE("a cancellation wakes a thread that waits to retry") {
  constexpr Duration day = Duration::from_seconds(86'400);
  std::latch started(1);
  bool retries = true;
  std::jthread waiter([&](const std::stop_token& cancellation) {
    Retry retry({day, day}, Instant::never(), cancellation);
    started.count_down();
    retries = wait_to_retry(retry);
  });
  started.wait();
  waiter.request_stop();
  waiter.join();
  CHECK_FALSE(retries);
}

TEST_CASE("a wait does not begin if it is cancelled or would pass the deadline") {
  std::stop_source source;
  source.request_stop();
  CHECK_FALSE(wait_until(Instant::never(), source.get_token()));
  constexpr Duration day = Duration::from_seconds(86'400);
  Retry late({day, day}, deadline_after(std::chrono::hours(1)));
  CHECK_FALSE(wait_to_retry(late));
}

TEST_CASE("a wait that is not cancelled ends at its time") {
  const Instant time = read_monotonic() + Duration::from_us(100);
  CHECK(wait_until(time));
  CHECK(has_passed(time));
  Retry at_once({});
  CHECK(wait_to_retry(at_once));
}

TEST_CASE("a deadline of any distance does not wrap") {
  const Instant far = deadline_after(std::chrono::milliseconds::max());
  CHECK((!has_passed(far) && time_until(far).count() > 0));
  const Instant past = deadline_after(std::chrono::milliseconds::min());
  CHECK((has_passed(past) && time_until(past).count() < 0));
}

}  // namespace highwater::io
