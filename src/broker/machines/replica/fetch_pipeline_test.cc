#include "broker/machines/replica/fetch_pipeline.h"

#include <doctest/doctest.h>

namespace highwater::replica {
namespace {

using News = FetchPipeline::News;

Instant link_time(std::int64_t ms) { return Instant{} + Duration::from_ms(1'000 + ms); }

void add_samples(FetchPipeline& pipeline, int count, std::int64_t us, std::size_t bytes = 0) {
  for (int i = 0; i < count; ++i) pipeline.on_response(link_time(0), {Duration::from_us(us), {}, bytes, bytes});
}

TEST_CASE("neither a pause nor large responses make a link long, but a lasting delay does") {
  FetchPipeline pipeline;
  add_samples(pipeline, 3, 30'000);
  CHECK_FALSE(pipeline.is_link_long());
  add_samples(pipeline, 1, 200);
  add_samples(pipeline, 60, 30'000);
  add_samples(pipeline, 1'000, 30'000, 1 << 20);
  CHECK_FALSE(pipeline.is_link_long());
  add_samples(pipeline, 64, 30'000);
  CHECK(pipeline.is_link_long());
  CHECK(pipeline.partition_bytes() == 3 << 20);
  add_samples(pipeline, 1, 1'800);
  CHECK(pipeline.is_link_long());
  CHECK(pipeline.partition_bytes() == 1 << 20);
  add_samples(pipeline, 1, -5'000);  // the leader's word
  CHECK_FALSE(pipeline.is_link_long());
}

TEST_CASE("a report leaves at once, and fetches without news only while records follow each other closely") {
  FetchPipeline pipeline;
  add_samples(pipeline, 8, 32'000);
  pipeline.on_records(link_time(0), 100);
  pipeline.on_request(link_time(0), News::change);
  CHECK(pipeline.next_fetch(0, News::none) <= link_time(0));
  CHECK(pipeline.next_fetch(1, News::none) == Instant::never());
  CHECK(pipeline.next_fetch(1, News::change) == link_time(4));
  CHECK(pipeline.next_fetch(1, News::report) <= link_time(0));
  CHECK(pipeline.next_fetch(FetchPipeline::in_flight_max, News::report) == Instant::never());
  pipeline.on_request(link_time(1), News::report);
  CHECK(pipeline.next_fetch(2, News::report) == link_time(3));

  pipeline.on_records(link_time(40), 100);
  pipeline.on_request(link_time(160), News::none);
  CHECK(pipeline.next_fetch(8, News::none) == link_time(164));
  CHECK(pipeline.next_fetch(16, News::none) == Instant::never());
  pipeline.on_request(link_time(168), News::none);
  CHECK(pipeline.next_fetch(8, News::none) == Instant::never());
}

TEST_CASE("the responses in flight share one window, and an empty pipeline always gets a batch") {
  constexpr std::size_t mib = 1 << 20;
  CHECK(window_left(10 * mib, 0) == 10 * mib);
  CHECK(window_left(10 * mib, 8 * mib) == 2 * mib);
  CHECK_FALSE(window_left(10 * mib, 9 * mib + 1).has_value());
  CHECK_FALSE(window_left(10 * mib, UINT64_MAX).has_value());
  CHECK(window_left(1'000, 400) == 600U);
  CHECK(window_left(0, 0).has_value());
  CHECK_FALSE(window_left(0, 1).has_value());
}

TEST_CASE("the window is what the link carries in two round trips, and only a queue makes it smaller") {
  constexpr std::size_t mb = 1'000'000;
  FetchPipeline pipeline;
  add_samples(pipeline, 8, 40'000);
  CHECK(pipeline.window() == 1 << 20);
  add_samples(pipeline, 1, 50'000, mb);  // 100 MB/s
  CHECK(pipeline.window() == 8 * mb);
  add_samples(pipeline, 100, 41'000, 100'000);
  CHECK(pipeline.window() == 8 * mb);

  // 25 MB/s: the whole window arrives before the response.
  for (int i = 0; i < 8; ++i) pipeline.on_response(link_time(0), {Duration::from_ms(320), {}, mb, 8 * mb});
  CHECK(pipeline.window() == 2 * mb);
  add_samples(pipeline, 8, 240'000, mb);  // 5 MB/s
  CHECK(pipeline.window() == 1 << 20);
  pipeline.on_response_too_short();
  add_samples(pipeline, 4, 240'000, mb);
  CHECK(window_left(static_cast<std::size_t>(pipeline.window()), 900'000) >= 1U << 20);
}

TEST_CASE("a lasting queue does not count as a longer link, but leads to a probe") {
  FetchPipeline pipeline;
  add_samples(pipeline, 8, 16'000);
  for (int ms = 10; ms <= 5'000; ms += 10) {
    CHECK_FALSE(pipeline.is_probing());
    pipeline.on_response(link_time(ms), {Duration::from_ms(200), {}, 0, 1 << 20});
  }
  CHECK(pipeline.partition_bytes() == 2 << 20);
  CHECK(pipeline.is_probing());
  pipeline.on_response(link_time(5'200), {Duration::from_ms(200)});
  CHECK_FALSE(pipeline.is_probing());
  CHECK(pipeline.partition_bytes() == 4 << 20);
}

}  // namespace
}  // namespace highwater::replica
