#include "cli/kafka/producer_perf_test/latencies.h"

#include <doctest/doctest.h>

namespace highwater::tools {
namespace {

Instant at_ms(std::int64_t ms) { return Instant{} + Duration::from_ms(ms); }

TEST_CASE("a total tells rates, the average and percentiles") {
  Latencies latencies(100, Duration::from_seconds(5), Latencies::Part::all, at_ms(0));
  for (int ms = 1; ms <= 100; ++ms) CHECK(latencies.add(Duration::from_ms(ms), 1'048'576, at_ms(ms)).empty());
  CHECK(latencies.total(at_ms(2'000)) ==
        "100 records sent, 50.000000 records/sec (50.00 MB/sec), 50.50 ms avg latency, 100.00 ms max latency, 51 ms "
        "50th, "
        "96 ms 95th, 100 ms 99th, 100 ms 99.9th.\n");
}

TEST_CASE("nothing sent is told as Java tells it") {
  Latencies latencies(1, Duration::from_seconds(5), Latencies::Part::all, at_ms(0));
  CHECK(
      latencies.total(at_ms(10)).starts_with("0 records sent, 0.000000 records/sec (0.00 MB/sec), NaN ms avg latency"));
}

TEST_CASE("an interval that is over is told, and the next begins") {
  Latencies latencies(10, Duration::from_seconds(1), Latencies::Part::steady_state, at_ms(0));
  CHECK(latencies.add(Duration::from_ms(4), 0, at_ms(500)).empty());
  CHECK(latencies.add(Duration::from_ms(8), 0, at_ms(2'000)) ==
        "In steady state.\n2 records sent, 1.0 records/sec (0.00 MB/sec), 6.0 ms avg latency, 8.0 ms max latency.\n");
  CHECK(latencies.add(Duration::from_ms(8), 0, at_ms(2'100)).empty());
}

}  // namespace
}  // namespace highwater::tools
