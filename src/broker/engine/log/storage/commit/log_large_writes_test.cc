#include <doctest/doctest.h>

#include <cstddef>
#include <string>

#include "broker/engine/log/storage/test_store.h"

namespace highwater::engine {
namespace {

constexpr std::size_t large_value = 20'000;

configs::TopicSettings segments_of(std::int32_t bytes) {
  configs::TopicSettings settings;
  settings.segment_bytes = bytes;
  return settings;
}

io::Task<void> open_for_large_writes(StoreProgram& p) {
  p.shared.large_write_bytes = 16 << 10;
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
}

io::Task<void> append_durably(StoreProgram& p, std::size_t size) {
  p.append(1, 0, size);
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
}

// Appends do not wait for the disk. It ends early when the log is fenced.
io::Task<void> append_steadily(StoreProgram& p, int count) {
  for (int i = 0; i < count && !p.store.fenced(); ++i) {
    if (p.store.ready()) p.append(1, 0, 1 + p.reactor.random().below(2 * large_value));
    co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_us(400));
  }
}

// Recovery checks every batch, so a log that reaches `durable` has lost nothing.
void check_after_power_cut(Box& box, const configs::TopicSettings& settings, io::Task<void> (*script)(StoreProgram&)) {
  StoreProgram* program = nullptr;
  const auto start = [&](Script first) -> Process& {
    return box.machine.start({}, [&](Process& started) -> std::unique_ptr<Program> {
      auto made = std::make_unique<StoreProgram>(started, settings);
      program = made.get();
      made->tasks.spawn(first(*made));
      return made;
    });
  };
  Process& writer = start(script);
  box.world.run_for(Duration::from_us(10'000 + static_cast<std::int64_t>(box.machine.disk().random().below(30'000))));
  const Offset durable = program->store.durable_end();
  box.machine.kill(writer);
  box.machine.disk().power_cut();
  box.machine.disk().conditions() = {.capacity = std::uint64_t{1} << 30};
  Process& reader = start(open_for_large_writes);
  box.world.run_for(Duration::from_seconds(20));
  CHECK(program->store.ready());
  CHECK(program->store.end() >= durable);
  box.machine.kill(reader);
}

}  // namespace

TEST_CASE("what is appended during a sync leaves with one write after it") {
  Box box;
  run(
      box.machine,
      [](StoreProgram& p) -> io::Task<void> {
        co_await open_for_large_writes(p);
        co_await append_durably(p, large_value);
        p.disk.conditions().sync_min = p.disk.conditions().sync_max = Duration::from_ms(100);
        for (int i = 0; i < 5; ++i) {
          p.append(1, 0, large_value);
          co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(10));
        }
        CHECK(p.store.written_end() == 2);
        CHECK(p.store.durable_end() == 1);
        auto flushed = co_await p.store.flush();
        CHECK(flushed.has_value());
        CHECK(p.counters.writes == 3);
        CHECK(p.disk.content("/log/00000000000000000000.log")->size() == p.store.segments().size_bytes());
      },
      segments_of(8 << 20));
}

TEST_CASE("a single request between large writes stays out of the journal") {
  Box box;
  run(
      box.machine,
      [](StoreProgram& p) -> io::Task<void> {
        const JournalOptions options{.bytes = 4 << 20};
        Journal& journal =
            p.shared.journals.try_emplace("", p.reactor, Logger(p.errors, "test"), "", options).first->second;
        p.store.use_journal({});
        co_await open_for_large_writes(p);
        co_await append_durably(p, 300);  // has the journal created
        co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_seconds(1));
        std::string path;
        for (const std::size_t size : {8000U, 20'000U, 8000U, 20'000U, 8000U, 8000U, 20'000U, 300U}) {
          const std::uint64_t before = journal.counters().entries;
          p.append(1, 0, size);
          co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(500));
          CHECK(p.store.durable_end() == p.store.end());
          path += journal.counters().entries > before ? 'j' : '-';
        }
        CHECK(path == "j----j-j");
      },
      segments_of(8 << 20));
}

TEST_CASE("a power cut among large writes leaves everything that was durable") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Box box(seed);
    check_after_power_cut(box, segments_of(400'000), [](StoreProgram& p) -> io::Task<void> {
      co_await open_for_large_writes(p);
      co_await append_steadily(p, 100);
    });
  }
}

TEST_CASE("large writes on a disk that fails or fills up lose nothing that was durable") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Box box(seed);
    check_after_power_cut(box, segments_of(400'000), [](StoreProgram& p) -> io::Task<void> {
      co_await open_for_large_writes(p);
      p.disk.conditions().capacity = 100'000 + p.disk.random().below(500'000);
      p.disk.conditions().write_error_ppm = 20'000;
      p.disk.conditions().sync_error_ppm = 50'000;
      co_await append_steadily(p, 100);
    });
  }
}

}  // namespace highwater::engine
