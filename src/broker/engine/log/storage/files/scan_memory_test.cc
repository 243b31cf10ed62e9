#include "broker/engine/log/storage/files/scan_memory.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <list>

#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/engine/log/storage/test_store.h"

namespace highwater::engine {
namespace {

constexpr std::size_t large_batch_bytes = 2 * SegmentScanner::window_bytes;

struct ScanTally {
  std::size_t batches = 0;
  std::size_t peak_bytes = 0;
};

io::Task<void> scan_first_segment(io::Reactor& reactor, OpenFiles& files, const ScanMemory& memory, ScanTally& tally) {
  PooledFile file(files, "/log/00000000000000000000.log");
  const auto size = co_await size_of(file);
  REQUIRE(size.has_value());
  SegmentScanner scanner(reactor, file, 0, *size);
  const auto count = [&](const records::RawBatch& batch) {
    CHECK(memory.use().bytes >= batch.bytes.size());
    tally.peak_bytes = std::max(tally.peak_bytes, memory.use().bytes);
    ++tally.batches;
    return true;
  };
  const auto scanned = co_await scanner.for_each(count);
  CHECK(scanned.has_value());
}

io::Task<void> scan_many_at_once(StoreProgram& p) {
  const auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  p.append(2, 0, large_batch_bytes);
  while (p.store.written_end() < 2) co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(1));

  constexpr std::size_t limit = large_batch_bytes / 4;
  ScanMemory memory(p.reactor.ready(), limit);
  OpenFiles files(p.reactor, 16, &memory);
  ScanTally tally;
  io::TaskGroup scans(p.reactor.ready());
  for (int i = 0; i < 8; ++i) scans.spawn(scan_first_segment(p.reactor, files, memory, tally));
  co_await scans.drained();
  CHECK(tally.batches == 16);
  CHECK(tally.peak_bytes < limit + large_batch_bytes);
  CHECK(memory.use().waits > 0);
  CHECK(memory.use().bytes == 0);
}

}  // namespace

TEST_CASE("scans of batches that exceed the memory for scans take turns") {
  Box box;
  run(box.machine, scan_many_at_once, configs::TopicSettings());
}

TEST_CASE("a scan waits only for those of its own log directory") {
  io::ReadyQueue queue;
  ScanMemory memory(queue, 100);
  std::list<io::Future<io::MemoryPool::Lease>> leases;
  const auto is_granted = [&](const char* path) { return leases.emplace_back(memory.reserve(path, 60)).is_ready(); };
  CHECK(is_granted("/first/a-0/0.log"));
  CHECK(is_granted("/first/a-1/0.log"));
  CHECK_FALSE(is_granted("/first/a-2/0.log"));
  CHECK(is_granted("/second/a-3/0.log"));
  CHECK_FALSE(is_granted("/first/a-4/0.log"));

  leases.erase(std::next(leases.begin(), 2));  // gives up while it waits
  leases.pop_front();
  CHECK(leases.back().is_ready());
  leases.clear();
  CHECK(memory.use().bytes == 0);
}

}  // namespace highwater::engine
