#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "broker/engine/log/storage/commit/large_block.h"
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
  auto opened = co_await open_log(p.store, unclean(0));
  REQUIRE(opened.has_value());
}

io::Task<void> append_durably(StoreProgram& p, std::size_t size) {
  p.append(1, 0, size);
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
}

// As a connection does: the batch lies in `block`, aligned as the end of the log is. Returns its address.
const std::uint8_t* append_from_block(StoreProgram& p, Slice& block, std::size_t& used, std::size_t size) {
  const std::string value(size, static_cast<char>('a' + p.store.end() % 26));
  records::BatchOptions options;
  options.base_offset = p.store.end();
  options.leader_epoch = 0;
  records::NewRecord record;
  record.timestamp = 1000 + p.store.end();
  record.value = records::Nullable::of(as_bytes(value));
  const std::vector<std::uint8_t> batch = records::single_record_batch(options, record);
  used += (p.store.end_position() - used) % io::direct_unit;
  if (used + batch.size() > block.size()) {
    block = allocate_large_block(large_block_bytes_min);
    used %= io::direct_unit;
  }
  std::ranges::copy(batch, block.writable().data() + used);
  const ByteView placed = block.view().subspan(used, batch.size());
  used += batch.size();
  p.store.append(placed, log::facts_of(*records::BatchScanner(placed).next()), block);
  return placed.data();
}

// Appends do not wait for the disk, so that writes and syncs overlap. It ends early when the log is fenced.
io::Task<void> append_steadily(StoreProgram& p, int count) {
  Slice block;
  std::size_t used = 0;
  for (int i = 0; i < count && !p.store.fenced(); ++i) {
    const std::size_t size = 1 + p.reactor.random().below(2 * large_value);
    if (p.store.ready() && i % 5 == 0) p.append(1, 0, size);
    if (p.store.ready() && i % 5 != 0) append_from_block(p, block, used, size);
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

TEST_CASE("only large durable writes bypass the page cache, and the file is exactly as long as its batches") {
  Box box;
  run(
      box.machine,
      [](StoreProgram& p) -> io::Task<void> {
        co_await open_for_large_writes(p);
        co_await append_durably(p, 300);
        CHECK(p.counters.direct_writes == 0);
        co_await append_durably(p, large_value);
        CHECK(p.counters.direct_writes == 1);
        CHECK(p.disk.content("/log/00000000000000000000.log")->size() == p.store.size_bytes());
        configs::TopicSettings settings = p.store.settings();
        settings.durability = configs::Durability::page_cache;
        p.store.configure(settings);
        co_await append_durably(p, large_value);
        CHECK(p.counters.direct_writes == 1);
      },
      segments_of(8 << 20));
}

TEST_CASE("a reader that falls behind the tail brings writes back to the page cache for a while") {
  Box box;
  run(
      box.machine,
      [](StoreProgram& p) -> io::Task<void> {
        co_await open_for_large_writes(p);
        for (int i = 0; i < 10; ++i) co_await append_durably(p, 10 * large_value);
        co_await check_all(p, 9, 10);
        co_await append_durably(p, large_value);
        CHECK(p.counters.direct_writes == 11);
        co_await check_all(p, 0, 11);
        co_await append_durably(p, large_value);
        CHECK(p.counters.direct_writes == 11);
        co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_seconds(11));
        co_await append_durably(p, large_value);
        CHECK(p.counters.direct_writes == 12);
      },
      segments_of(8 << 20));
}

TEST_CASE("a large write runs during the previous sync, which does not make it durable") {
  Box box;
  run(
      box.machine,
      [](StoreProgram& p) -> io::Task<void> {
        co_await open_for_large_writes(p);
        p.store.expect_readers();  // writes to the page cache are quick
        p.disk.conditions().sync_min = p.disk.conditions().sync_max = Duration::from_ms(100);
        p.append(1, 0, large_value);
        auto first = p.store.flush();
        co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(10));
        p.append(1, 0, large_value);
        co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(10));
        CHECK(p.store.written_end() == 2);
        CHECK(p.store.durable_end() == 0);
        auto flushed = co_await std::move(first);
        CHECK(flushed.has_value());
        CHECK(p.store.durable_end() == 1);
        co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(200));
        CHECK(p.store.durable_end() == 2);
      },
      segments_of(8 << 20));
}

TEST_CASE("a sync starts when the previous one ends, also while a write is under way") {
  Box box;
  run(
      box.machine,
      [](StoreProgram& p) -> io::Task<void> {
        co_await open_for_large_writes(p);
        co_await append_durably(p, large_value);
        p.store.expect_readers();
        auto& disk = p.disk.conditions();
        disk.sync_min = disk.sync_max = Duration::from_ms(100);
        for (int i = 0; i < 2; ++i) {
          p.append(1, 0, large_value);
          co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(10));
        }
        disk.write_max = Duration::from_seconds(10);
        p.append(1, 0, large_value);
        co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(150));
        CHECK(p.store.durable_end() == 2);  // the two syncs did not overlap
        co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(50));
        REQUIRE(p.store.written_end() == 3);
        CHECK(p.store.durable_end() == 3);
        auto flushed = co_await p.store.flush();
        CHECK(flushed.has_value());
        CHECK(p.store.durable_end() == 4);
      },
      segments_of(8 << 20));
}

TEST_CASE("batches in a shared block are written and served without a copy") {
  Box box;
  run(
      box.machine,
      [](StoreProgram& p) -> io::Task<void> {
        co_await open_for_large_writes(p);
        for (int i = 0; i < 10; ++i) co_await append_durably(p, large_value);
        REQUIRE(p.store.large_block_bytes() == large_block_bytes_min);
        Slice block;
        std::size_t used = 0;
        for (Offset offset = 10; offset < 20; ++offset) {
          const std::uint8_t* const address = append_from_block(p, block, used, large_value);
          auto flushed = co_await p.store.flush();
          REQUIRE(flushed.has_value());
          const LogRead read = p.store.try_read({.from = offset, .upper = offset + 1, .max_bytes = 1 << 20}).value();
          CHECK((read.slices.at(0).data() == address));
          const auto file = p.disk.content("/log/00000000000000000000.log");
          CHECK(file->size() == p.store.size_bytes());
          CHECK(std::equal(address, address + read.bytes, as_bytes(*file).last(read.bytes).begin()));
        }
        CHECK(p.counters.direct_writes == 20);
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
