#include <doctest/doctest.h>

#include "broker/engine/log/storage/test_store.h"

namespace highwater::engine {
namespace {

configs::TopicSettings flushed_page_cache(std::int64_t messages, std::int64_t ms) {
  configs::TopicSettings settings;
  settings.durability = configs::Durability::page_cache;
  settings.flush_messages = messages;
  settings.flush_ms = ms;
  return settings;
}

io::Task<void> pass_ms(StoreProgram& p, std::int64_t ms) {
  co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(ms));
}

io::Task<void> append_up_to_the_count(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  p.append(2);
  co_await pass_ms(p, 1000);
  CHECK(p.store.committed_end() == 2);
  CHECK(p.store.durable_end() == 0);
  p.append(1);
  while (p.store.committed_end() < 3) co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_us(1));
  CHECK(p.store.durable_end() == 3);
  p.append(2);
  co_await pass_ms(p, 1000);
  CHECK(p.store.committed_end() == 5);
  CHECK(p.store.durable_end() == 3);
}

TEST_CASE("the record that reaches flush.messages is synced before it may be acknowledged") {
  Box box;
  run(box.machine, append_up_to_the_count, flushed_page_cache(3, INT64_MAX));
}

io::Task<void> append_and_wait_for_timers(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  for (const Offset end : {2, 4}) {
    p.append(1);
    co_await pass_ms(p, 900);
    p.append(1);  // does not postpone the sync
    co_await pass_ms(p, 900);
    CHECK(p.store.committed_end() == end);
    CHECK(p.store.durable_end() == end - 2);
    co_await pass_ms(p, 900);
    CHECK(p.store.durable_end() == end);
  }
  const std::uint64_t syncs = p.counters.syncs;
  co_await pass_ms(p, 5000);
  CHECK(p.counters.syncs == syncs);
}

TEST_CASE("flush.ms syncs that long after the oldest unsynced write, and an idle log never") {
  Box box;
  run(box.machine, append_and_wait_for_timers, flushed_page_cache(INT64_MAX, 2000));
}

io::Task<void> tighten_the_flush_settings(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  for (const auto& tight : {flushed_page_cache(1, INT64_MAX), flushed_page_cache(INT64_MAX, 0)}) {
    p.store.configure(flushed_page_cache(INT64_MAX, 3'600'000));
    p.append(2);
    co_await pass_ms(p, 1000);
    CHECK(p.store.durable_end() == p.store.end() - 2);
    p.store.configure(tight);
    co_await pass_ms(p, 1000);
    CHECK(p.store.durable_end() == p.store.end());
  }
}

TEST_CASE("a lower flush.messages or flush.ms covers what is already written") {
  Box box;
  run(box.machine, tighten_the_flush_settings, flushed_page_cache(INT64_MAX, INT64_MAX));
}

io::Task<void> truncate_below_a_timed_flush(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  p.append(10);
  co_await pass_ms(p, 2000);
  auto cut = co_await p.store.truncate_to(3);
  REQUIRE(cut.has_value());
  p.append(1);
  co_await pass_ms(p, 2000);
  CHECK(p.store.durable_end() == 4);
}

TEST_CASE("flush.ms covers offsets that are written again after a truncation") {
  Box box;
  run(box.machine, truncate_below_a_timed_flush, flushed_page_cache(INT64_MAX, 1000));
}

}  // namespace
}  // namespace highwater::engine
