#include "broker/engine/log/storage/files/leaving_files.h"

#include <doctest/doctest.h>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/log/storage/test_store.h"

namespace highwater::engine {
namespace {

constexpr std::size_t file_bytes = std::size_t{41} << 20;
constexpr std::uint64_t most_at_once = std::uint64_t{2} << 20;

io::Task<void> make_file(StoreProgram& p, std::string path, std::size_t size = file_bytes) {
  auto made = co_await p.reactor.files().open(path, io::OpenMode::create_new);
  REQUIRE(made.has_value());
  std::vector<Slice> bytes;
  bytes.push_back(Slice::allocate(size));
  auto wrote = co_await (*made)->write(0, std::move(bytes));
  REQUIRE(wrote.has_value());
}

// The simulator counts a removed file until a power cut cannot bring its name back.
io::Task<void> settle_names(StoreProgram& p) {
  auto synced = co_await p.reactor.files().sync_directory("/");
  REQUIRE(synced.has_value());
}

io::Task<void> remove_two(StoreProgram& p) {
  const std::uint64_t before = p.disk.used();
  co_await make_file(p, "/a.log.deleted");
  co_await make_file(p, "/b.log.deleted");
  for (const char* path : {"/a.log.deleted", "/b.log.deleted"}) {
    auto removed = co_await p.shared.leaving.remove(p.shared.disks["/"], path);
    CHECK(removed.has_value());
    auto again = co_await p.reactor.files().open(path, io::OpenMode::read);
    CHECK_FALSE(again.has_value());
  }
  co_await settle_names(p);
  std::uint64_t used = p.disk.used();
  CHECK(used >= before + 2 * file_bytes);
  while (used > before) {
    co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(1));
    const std::uint64_t now = p.disk.used();
    CHECK(now <= used);
    CHECK(used - now <= most_at_once);
    used = now;
  }
}

io::Task<void> remove_in_a_hurry(StoreProgram& p) {
  const std::uint64_t before = p.disk.used();
  co_await make_file(p, "/a.log.deleted");
  co_await make_file(p, "/b.log.deleted");
  auto first = co_await p.shared.leaving.remove(p.shared.disks["/"], "/a.log.deleted");
  CHECK(first.has_value());
  p.shared.leaving.hurry();
  auto second = co_await p.shared.leaving.remove(p.shared.disks["/"], "/b.log.deleted");
  CHECK(second.has_value());
  co_await settle_names(p);
  CHECK(p.disk.used() == before);
}

io::Task<void> remove_nothing(StoreProgram& p) {
  auto removed = co_await p.shared.leaving.remove(p.shared.disks["/"], "/none.log.deleted");
  CHECK(removed.error() == io::IoError::not_found);
}

io::Task<void> remove_on_a_full_disk(StoreProgram& p) {
  DiskBudget budget;
  DiskActivity& disk = p.shared.disks["/"];
  disk.budget = &budget;
  const std::uint64_t before = p.disk.used();
  for (const bool is_full : {false, true}) {
    co_await make_file(p, "/a.log.deleted");
    auto removed = co_await p.shared.leaving.remove(disk, "/a.log.deleted");
    CHECK(removed.has_value());
    co_await settle_names(p);
    CHECK((p.disk.used() == before) == is_full);
    budget.start_reclaiming();
    co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(100));
    CHECK(p.disk.used() == before);
  }
  disk.budget = nullptr;
}

io::Task<void> remove_a_batch(StoreProgram& p) {
  constexpr std::uint64_t count = 18;
  constexpr std::uint64_t bytes = 8 << 20;
  const DiskActivity& disk = p.shared.disks["/"];
  LeavingFiles::Batch batch(p.shared.leaving, disk, count * bytes);
  for (std::uint64_t i = 0; i < count; ++i) co_await make_file(p, "/" + std::to_string(i), bytes);
  for (std::uint64_t i = 0; i < count; ++i) {
    co_await batch.wait_for_turn(bytes);
    const std::uint64_t before = p.disk.used();
    auto removed = co_await p.shared.leaving.remove(disk, "/" + std::to_string(i));
    CHECK(removed.has_value());
    co_await settle_names(p);
    CHECK(before - p.disk.used() < bytes);
  }
}

io::Task<void> remove_before_a_backlog(StoreProgram& p) {
  const DiskActivity& disk = p.shared.disks["/"];
  const LeavingFiles::Batch others(p.shared.leaving, disk, std::uint64_t{5} << 30);
  const std::uint64_t before = p.disk.used();
  co_await make_file(p, "/a.log.deleted");
  auto removed = co_await p.shared.leaving.remove(disk, "/a.log.deleted");
  CHECK(removed.has_value());
  co_await settle_names(p);
  co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(1'100));  // alone, it takes two seconds
  CHECK(p.disk.used() == before);
}

TEST_CASE("a disk that is short of space gets it at once, also from files that are shrinking") {
  Box box;
  run(box.machine, remove_on_a_full_disk);
}

TEST_CASE("a batch of more files than descriptors frees none of them in one piece") {
  Box box;
  run(box.machine, remove_a_batch);
}

TEST_CASE("the rate of deletions rises with their backlog") {
  Box box;
  run(box.machine, remove_before_a_backlog);
}

TEST_CASE("large files lose their names at once and their blocks little by little") {
  Box box;
  run(box.machine, remove_two);
}

TEST_CASE("after hurry() the space of removed files is free at once") {
  Box box;
  run(box.machine, remove_in_a_hurry);
}

TEST_CASE("removing a file that does not exist fails with not_found") {
  Box box;
  run(box.machine, remove_nothing);
}

}  // namespace
}  // namespace highwater::engine
