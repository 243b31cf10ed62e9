#include "broker/engine/log/storage/compaction/compaction_pacer.h"

#include "broker/engine/log/storage/disk/disk_queue.h"
#include "broker/engine/log/storage/test_store.h"

namespace highwater::engine {
namespace {

constexpr Duration paced_work = Duration::from_ms(8);

io::Task<Duration> pause_after_work(StoreProgram& p, CompactionPacer& pacer, double urgency) {
  co_await p.reactor.sleep_until(p.reactor.now() + paced_work);
  const Instant begun = p.reactor.now();
  co_await pacer.pause(urgency);
  co_return p.reactor.now() - begun;
}

io::Task<void> pace_beside_appends(StoreProgram& p) {
  DiskActivity disk;
  CompactionPacer pacer(p.reactor, disk);
  const Duration alone = co_await pause_after_work(p, pacer, 1);
  CHECK(alone == Duration{});
  CHECK_FALSE(pacer.prefers_small_writes());
  ++disk.progress;
  const DiskActivity::Operation sync(disk, DiskActivity::Operation::Kind::sync);
  const Duration usual = co_await pause_after_work(p, pacer, 1);
  CHECK(usual >= paced_work);
  CHECK(pacer.prefers_small_writes());
  const Duration urgent = co_await pause_after_work(p, pacer, 32);
  CHECK(urgent * 8 < usual);
}

TEST_CASE("a pass rests only while appends wait, and less when it is urgent") {
  World world(1);
  run(world.add_machine({.name = "m"}), pace_beside_appends);
}

io::Task<void> pace_under_backlog(StoreProgram& p) {
  constexpr std::uint64_t bytes = 1 << 20;
  auto file = co_await p.reactor.files().open("/cached", io::OpenMode::create);
  REQUIRE(file.has_value());
  std::vector<Slice> content = {Slice::copy_of(std::vector<std::uint8_t>(bytes))};
  const auto written = co_await (*file)->write(0, std::move(content));
  REQUIRE(written.has_value());
  DiskActivity disk;
  disk.queue = std::make_shared<DiskQueue>(p.reactor, std::make_shared<SharedScheduler>(0));
  while (!disk.queue->has_backlog()) {
    disk.queue->note_durable(bytes, Duration::from_ms(100));
    co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(10));
  }
  CompactionPacer pacer(p.reactor, disk);
  for (io::File* const source : {file->get(), static_cast<io::File*>(nullptr)}) {
    pacer.begin_reading(source, bytes);
    pacer.note_read(bytes);
    co_await pacer.pause(1);
    pacer.note_read(bytes);
    const Duration paused = co_await pause_after_work(p, pacer, 1);
    CHECK((paused == Duration{}) == (source != nullptr));
  }
}

TEST_CASE("cached bytes do not count against a pass's share of a busy disk") {
  World world(1);
  run(world.add_machine({.name = "m"}), pace_under_backlog);
}

}  // namespace
}  // namespace highwater::engine
