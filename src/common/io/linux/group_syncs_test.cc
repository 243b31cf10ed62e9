#include "common/io/linux/group_syncs.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <vector>

#include "common/io/linux/test_support.h"

namespace highwater::io {
namespace {

struct GroupFixture {
  GroupFixture() { REQUIRE((poller.valid() && inbox.attach(poller))); }
  ~GroupFixture() {
    groups.stop();
    closer.stop();
    inbox.discard();
  }

  void add(Descriptor file, SyncKind kind) {
    auto [promise, future] = make_future<IoStatus>(ready);
    futures.push_back(std::move(future));
    auto open = std::make_shared<OpenFile>(std::move(file), nullptr, closer);
    descriptors.push_back(open->fd());
    groups.add(std::make_unique<SyncOperation>(std::move(open), kind, std::move(promise)), kind);
  }
  void add_written(SyncKind kind) {
    auto file = paths::open(folder / std::to_string(futures.size()), OpenMode::create_new);
    REQUIRE(file);
    REQUIRE(::write(file->get(), "x", 1) == 1);
    add(std::move(*file), kind);
  }
  std::vector<bool> successes() {
    while (!std::ranges::all_of(futures, &Future<IoStatus>::is_ready)) {
      groups.begin();
      if (inbox.prepare_sleep()) poller.wait(patience);
      inbox.run();
    }
    std::vector<bool> all;
    for (Future<IoStatus>& future : futures)
      all.push_back(std::move(future).operator co_await().await_resume().has_value());
    return all;
  }

  TemporaryFolder folder;
  Poller poller;
  Inbox inbox;
  ReadyQueue ready;
  Background closer{inbox, "hw-files", 1000};
  GroupSyncs groups{inbox, [](std::unique_ptr<FileOperation> operation) {
                      operation->run();
                      operation->finish();
                    }};
  std::vector<Future<IoStatus>> futures;
  std::vector<int> descriptors;
};

TEST_CASE("each file of a group gets its own result, also when more wait than one group takes") {
  for (const SyncKind kind : {SyncKind::data_in_group, SyncKind::data_in_background}) {
    GroupFixture fixture;
    std::vector<bool> expected;
    for (int i = 0; i < 140; ++i) {
      expected.push_back(i != 3 && i != 135);
      if (expected.back()) {
        fixture.add_written(kind);
        continue;
      }
      // The first refuses the write-back, the second only the sync.
      auto refusing = paths::open(i == 3 ? "/dev/null" : "/proc/self/status", OpenMode::read);
      REQUIRE(refusing);
      fixture.add(std::move(*refusing), kind);
    }
    CHECK(fixture.successes() == expected);
  }
}

TEST_CASE("a background sync that somebody waits for does not wait for other groups, and the others are still done") {
  GroupFixture fixture;
  for (int i = 0; i < 70; ++i) fixture.add_written(SyncKind::data_in_background);
  fixture.groups.begin();
  fixture.groups.hurry(fixture.descriptors[69]);
  CHECK(fixture.futures[69].is_ready());

  // The last of the running group, which may or may not have begun it.
  fixture.groups.hurry(fixture.descriptors[31]);
  while (!fixture.futures[31].is_ready()) {
    if (fixture.inbox.prepare_sleep()) fixture.poller.wait(patience);
    fixture.inbox.run();
  }
  CHECK_FALSE(fixture.futures[32].is_ready());
  CHECK(fixture.successes() == std::vector(70, true));
}

TEST_CASE("syncs that wait for a group at the stop, or come after it, go alone") {
  GroupFixture fixture;
  fixture.add_written(SyncKind::data_in_group);
  fixture.groups.stop();
  fixture.add_written(SyncKind::data_in_background);
  CHECK(fixture.successes() == std::vector{true, true});
}

}  // namespace
}  // namespace highwater::io
