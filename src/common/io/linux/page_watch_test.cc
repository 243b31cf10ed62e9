#include "common/io/linux/page_watch.h"

#include <doctest/doctest.h>
#include <sys/mman.h>

#include <array>
#include <fstream>
#include <optional>
#include <sstream>
#include <string>

#include "common/io/linux/test_support.h"

namespace highwater::io {
namespace {

constexpr std::size_t watched_half = 2 << 20;

// A synced file with a watch on each half.
struct WatchedFile {
  std::unique_ptr<LinuxReactor> reactor = make_reactor();
  TemporaryFolder folder;
  std::string path = folder / "watched";
  std::unique_ptr<File> file = await(reactor->files().open(path, OpenMode::create_new));
  std::array<std::unique_ptr<PageWatch>, 2> watches;

  WatchedFile() {
    for (const std::uint64_t at : {std::size_t{0}, watched_half}) write(at, watched_half);
    await(file->sync(SyncKind::data));
    watches = {file->watch(0, watched_half), file->watch(watched_half, watched_half)};
    REQUIRE((watches[0] != nullptr && watches[1] != nullptr));
    REQUIRE(is_unchanged(0, 2 * watched_half));
  }

  template <class Value>
  Value await(Future<IoResult<Value>> future) {
    std::optional<IoResult<Value>> result;
    TaskGroup tasks(reactor->ready());
    tasks.spawn(store(std::move(future), result));
    finish(*reactor, tasks);
    return std::move(result).value().value();
  }
  template <class Value>
  static Task<void> store(Future<Value> future, std::optional<Value>& result) {
    result = co_await std::move(future);
  }

  void write(std::uint64_t offset, std::size_t length) {
    await(file->write(offset, {Slice::copy_of(as_bytes(std::string(length, 'x')))}));
  }
  bool is_unchanged(std::uint64_t offset, std::size_t length) {
    const std::array<const PageWatch*, 2> both{watches[0].get(), watches[1].get()};
    return file->unchanged_part(both, offset, length).has_value();
  }

  // What the kernel does first when it evicts a page. The page stays cached, as if somebody had read it again.
  void unmap_page(std::uint64_t offset) const {
    std::ifstream maps("/proc/self/maps");
    for (std::string line; std::getline(maps, line);) {
      void* begin = nullptr;
      void* end = nullptr;
      char dash = 0;
      std::string access;
      std::uint64_t mapped = 0;
      std::istringstream(line) >> begin >> dash >> end >> access >> std::hex >> mapped;
      auto* const first = static_cast<std::uint8_t*>(begin);
      if (!line.ends_with(path) || offset < mapped || first + (offset - mapped) >= end) continue;
      REQUIRE(::madvise(first + (offset - mapped), 1, MADV_DONTNEED) == 0);
    }
  }
};

}  // namespace

TEST_CASE_FIXTURE(WatchedFile, "a watch outlasts appends and syncs, and covers only its range") {
  write(2 * watched_half, 100);
  write((2 * watched_half) + 100, 1 << 20);
  await(file->sync(SyncKind::data));
  CHECK(is_unchanged(1, (2 * watched_half) - 1));
  CHECK_FALSE(is_unchanged(1, 2 * watched_half));
  const std::array<const PageWatch*, 1> second{watches[1].get()};
  CHECK(file->unchanged_part(second, watched_half, 10));
  CHECK_FALSE(file->unchanged_part(second, watched_half - 1, 10));
}

TEST_CASE_FIXTURE(WatchedFile, "a page that left the page table ends a watch, whoever reads or watches it later") {
  constexpr std::uint64_t page = watched_half - (64 << 10);
  unmap_page(page);
  CHECK(await(file->read(0, 2 * watched_half)).size() == 2 * watched_half);
  CHECK(file->watch(0, watched_half) != nullptr);
  CHECK_FALSE(is_unchanged(page, 1));
  CHECK_FALSE(is_unchanged(0, 2 * watched_half));
  CHECK(is_unchanged(watched_half, watched_half));
}

TEST_CASE_FIXTURE(WatchedFile, "an overwrite or a truncation ends all watches of the file") {
  SUBCASE("overwrite") { write(watched_half + 5, 1); }
  SUBCASE("truncation") { await(file->truncate((2 * watched_half) - 1)); }
  CHECK_FALSE(is_unchanged(0, 10));
}

TEST_CASE_FIXTURE(WatchedFile, "a write through another descriptor ends a watch, also if an append follows") {
  const std::unique_ptr<File> other = await(reactor->files().open(path, OpenMode::read_write));
  const std::array<const PageWatch*, 1> first{watches[0].get()};
  CHECK_FALSE(other->unchanged_part(first, 0, 10));
  // Older kernels advance the change time once per tick.
  const WallTime before = await(other->modified());
  while (await(other->modified()) == before) await(other->write(7, {Slice::copy_of(as_bytes("y"))}));
  SUBCASE("at once") {}
  SUBCASE("after an append") { write(2 * watched_half, 100); }
  CHECK_FALSE(is_unchanged(0, 10));
}

}  // namespace highwater::io
