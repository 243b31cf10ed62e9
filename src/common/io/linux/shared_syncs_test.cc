#include "common/io/linux/shared_syncs.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>

#include "common/io/linux/test_support.h"

namespace highwater::io {
namespace {

struct Bench {
  Bench() { REQUIRE((poller.valid() && inbox.attach(poller))); }

  // A sync of a file of its own; 1 in `done` when it succeeded.
  std::unique_ptr<SyncOperation> sync(std::vector<Future<IoStatus>>& futures) {
    auto file = paths::open(folder / std::to_string(++files), OpenMode::create_new);
    REQUIRE(file);
    auto [promise, future] = make_future<IoStatus>(ready);
    futures.push_back(std::move(future));
    return std::make_unique<SyncOperation>(std::make_shared<OpenFile>(std::move(*file), volume, closer), SyncKind::data,
                                           std::move(promise));
  }
  void turn_until_ready(const std::vector<Future<IoStatus>>& futures) {
    while (!std::ranges::all_of(futures, &Future<IoStatus>::is_ready)) {
      syncs.begin();
      if (inbox.prepare_sleep()) poller.wait(patience);
      inbox.run();
    }
  }

  TemporaryFolder folder;
  int files = 0;
  std::size_t alone = 0;
  Poller poller;
  Inbox inbox;
  ReadyQueue ready;
  Background closer{inbox, "hw-files", 1000};
  // Without a descriptor syncfs fails, as it does after a write-back that failed.
  std::shared_ptr<Volume> volume =
      std::make_shared<Volume>(Descriptor(), Volume::Traits{.syncs_whole = true}, std::make_shared<VolumeState>());
  SharedSyncs syncs{inbox,
                    [this](std::unique_ptr<FileOperation> operation) {
                      ++alone;
                      operation->run();
                      operation->finish();
                    },
                    UINT64_MAX};
};

}  // namespace

TEST_CASE("after a failed sync of the whole file system every sync there fails, although its own call succeeds") {
  Bench bench;
  std::vector<Future<IoStatus>> futures;
  for (int i = 0; i < 10; ++i) bench.syncs.add(bench.sync(futures));
  bench.syncs.begin();
  bench.syncs.add(bench.sync(futures));  // waits behind the one that fails
  bench.turn_until_ready(futures);
  for (int i = 0; i < 10; ++i) bench.syncs.add(bench.sync(futures));
  bench.turn_until_ready(futures);
  CHECK(bench.syncs.together() == 1);
  for (Future<IoStatus>& future : futures)
    CHECK_FALSE(std::move(future).operator co_await().await_resume().has_value());
  bench.syncs.stop();
  bench.closer.stop();
  bench.inbox.discard();
}

TEST_CASE("after a slow sync of the whole file system only many files are synced together") {
  Bench bench;
  bench.volume->only_alone_until = Instant::never();
  std::vector<Future<IoStatus>> futures;
  for (int i = 0; i < 20; ++i) bench.syncs.add(bench.sync(futures));
  for (int turn = 0; turn < 20; ++turn) bench.syncs.begin();
  CHECK(bench.syncs.together() == 0);
  CHECK(bench.alone == 20);
  for (int i = 0; i < 100; ++i) bench.syncs.add(bench.sync(futures));
  bench.turn_until_ready(futures);
  CHECK(bench.syncs.together() == 1);
  bench.syncs.stop();
  bench.closer.stop();
  bench.inbox.discard();
}

TEST_CASE("a sync of the whole file system flushes the disk's cache through a file, not through a directory") {
  const TemporaryFolder folder;
  auto own = paths::open(folder.path(), OpenMode::read);
  const auto directory = paths::open(folder.path(), OpenMode::read);
  // It refuses a flush, which shows that it was asked for one.
  const auto device = paths::open("/dev/null", OpenMode::read);
  REQUIRE((own && directory && device));
  const Volume volume(std::move(*own), {.syncs_whole = true}, std::make_shared<VolumeState>());
  CHECK(volume.sync(std::array{directory->get()}));
  CHECK_FALSE(volume.sync(std::array{directory->get(), device->get()}));
}

TEST_CASE("a few files are synced one by one") {
  Bench bench;
  std::vector<Future<IoStatus>> futures;
  for (int i = 0; i < 4; ++i) bench.syncs.add(bench.sync(futures));
  bench.turn_until_ready(futures);
  CHECK(bench.syncs.together() == 0);
  CHECK(bench.alone == 4);
  bench.syncs.stop();
  bench.closer.stop();
  bench.inbox.discard();
}

}  // namespace highwater::io
