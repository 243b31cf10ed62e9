#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <string>

#include "common/io/huge_slice.h"
#include "common/io/linux/linux_reactor.h"
#include "common/io/linux/test_support.h"
#include "common/io/linux/volumes.h"
#include "common/io/task.h"

namespace highwater::io {
namespace {

using FileResult = IoResult<std::unique_ptr<File>>;

Slice pattern(std::size_t size, std::uint8_t first) {
  Slice slice = Slice::allocate(size);
  for (std::size_t i = 0; i < size; ++i) slice.writable()[i] = static_cast<std::uint8_t>(first + i * 7);
  return slice;
}

bool same(const Slice& a, const Slice& b) { return std::ranges::equal(a.view(), b.view()); }

Task<std::unique_ptr<File>> open_file(Reactor& reactor, std::string path, OpenMode mode) {
  FileResult file = co_await reactor.files().open(std::move(path), mode);
  REQUIRE(file);
  co_return std::move(*file);
}

Task<IoStatus> write_one(File& file, std::uint64_t offset, Slice slice) {
  std::vector<Slice> slices(1, std::move(slice));
  co_return co_await file.write(offset, std::move(slices));
}

std::string content_of(const std::string& path) {
  const IoResult<Slice> content = paths::read_file(path, 1u << 30);
  REQUIRE(content);
  return std::string(as_text(content->view()));
}

// Every test of files holds with io_uring and with the thread pool; where the kernel forbids io_uring only the latter.
using Body = Task<void> (*)(LinuxReactor&, const TemporaryFolder&);
void with_each_engine(Body body) {
  for (const FileEngineKind kind : {FileEngineKind::automatic, FileEngineKind::thread}) {
    LinuxOptions options;
    options.file_engine = kind;
    const auto reactor = make_reactor(options);
    CAPTURE(reactor->file_engine());
    const TemporaryFolder folder;
    TaskGroup tasks(reactor->ready());
    tasks.spawn(body(*reactor, folder));
    finish(*reactor, tasks);
  }
}

Task<std::unique_ptr<File>> synced_file(LinuxReactor& reactor, std::string path, Slice content) {
  std::unique_ptr<File> file = co_await open_file(reactor, std::move(path), OpenMode::create);
  const IoStatus written = co_await write_one(*file, 0, std::move(content));
  REQUIRE(written);
  const IoStatus synced = co_await file->sync(SyncKind::data_and_metadata);
  REQUIRE(synced);
  co_return std::move(file);
}

// The kernel may ignore it. Length 0: up to the end.
void drop_from_page_cache(const std::string& path, off_t offset, off_t length) {
  const int raw = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  ::posix_fadvise(raw, offset, length, POSIX_FADV_DONTNEED);
  ::close(raw);
}

Task<void> read_on_the_worker(LinuxReactor& reactor, const TemporaryFolder& folder) {
  const std::string path = folder / "f";
  const Slice slice = pattern(3'000'000, 1);
  const std::unique_ptr<File> file = co_await synced_file(reactor, path, slice);
  const IoResult<Slice> warm = co_await file->read_for_worker(0, slice.size());
  REQUIRE(warm);
  CHECK(same(*warm, slice));
  drop_from_page_cache(path, 1 << 20, 1 << 20);
  const IoResult<Slice> cold = co_await file->read_for_worker(5, 1u << 30);
  REQUIRE(cold);
  CHECK(same(*cold, slice.part(5, slice.size() - 5)));
  const IoResult<Slice> nothing = co_await file->read_for_worker(slice.size(), 10);
  REQUIRE(nothing);
  CHECK(nothing->empty());
}

Task<void> run_out_of_space(LinuxReactor& reactor, const TemporaryFolder& folder) {
  (void)folder;
  const std::unique_ptr<File> full = co_await open_file(reactor, "/dev/full", OpenMode::read_write);
  for (const std::size_t size : {std::size_t{100}, std::size_t{1'000'000}}) {
    const IoStatus written = co_await write_one(*full, 0, pattern(size, 0));
    REQUIRE_FALSE(written);
    CHECK(written.error() == IoError::no_space);
  }
}

// The limit on file sizes makes the kernel take a part of a write, as a disk that fills up does.
Task<void> fit_in_part(LinuxReactor& reactor, const TemporaryFolder& folder) {
  const std::unique_ptr<File> file = co_await open_file(reactor, folder / "f", OpenMode::create);
  ::signal(SIGXFSZ, SIG_IGN);
  rlimit before{};
  ::getrlimit(RLIMIT_FSIZE, &before);
  const rlimit small{1'000, before.rlim_max};
  ::setrlimit(RLIMIT_FSIZE, &small);
  const IoStatus little = co_await write_one(*file, 0, pattern(5'000, 0));
  const IoStatus much = co_await write_one(*file, 0, pattern(500'000, 0));
  ::setrlimit(RLIMIT_FSIZE, &before);
  ::signal(SIGXFSZ, SIG_DFL);
  REQUIRE_FALSE(little);
  CHECK(little.error() == IoError::no_space);
  REQUIRE_FALSE(much);
  CHECK(much.error() == IoError::no_space);
  const IoResult<std::uint64_t> size = co_await file->size();
  CHECK(size == 1'000);
}

Task<void> forget_a_write(LinuxReactor& reactor, const TemporaryFolder& folder) {
  const std::unique_ptr<File> file = co_await open_file(reactor, folder / "f", OpenMode::create);
  std::vector<Slice> slices(1, pattern(2'000'000, 5));
  {
    const Future<IoStatus> forgotten = file->write(0, std::move(slices));
  }
  {
    const Future<IoResult<Slice>> nothing = file->read(0, 1'000'000);
  }
  {
    const Future<IoStatus> sync = file->sync(SyncKind::data);
  }
}

Task<void> refuse_too_many(LinuxReactor& reactor, const TemporaryFolder& folder) {
  const std::unique_ptr<File> file = co_await open_file(reactor, folder / "f", OpenMode::create);
  std::vector<Future<IoStatus>> syncs;
  while (reactor.counters().refused == 0) syncs.push_back(file->sync(SyncKind::data));
  REQUIRE(syncs.back().is_ready());
  const IoStatus refused = co_await std::move(syncs.back());
  CHECK(refused.error() == IoError::other);
  syncs.pop_back();
  CHECK(syncs.size() >= 4);
  for (Future<IoStatus>& sync : syncs) {
    const IoStatus done = co_await std::move(sync);
    CHECK(done);
  }
}

// Whether the kernel can sync all files of a folder's file system at once, and tells of its failures.
bool has_volume(const TemporaryFolder& folder) {
  const IoResult<Descriptor> file = paths::open(folder / "probe", OpenMode::create);
  REQUIRE(file);
  return Volumes().volume_of(file->get(), folder / "probe")->traits().syncs_whole;
}

Task<void> sync_many(LinuxReactor& reactor, const TemporaryFolder& folder) {
  std::vector<std::unique_ptr<File>> files;
  for (int i = 0; i < 50; ++i)
    files.push_back(co_await open_file(reactor, folder / std::to_string(i), OpenMode::create_new));
  for (int round = 0; round < 3; ++round) {
    std::vector<Future<IoStatus>> syncs;
    for (const std::unique_ptr<File>& file : files) {
      const IoStatus written = co_await write_one(*file, 0, pattern(400, 1));
      REQUIRE(written);
      syncs.push_back(file->sync(SyncKind::data));
    }
    for (Future<IoStatus>& sync : syncs) {
      const IoStatus done = co_await std::move(sync);
      CHECK(done);
    }
  }
  CHECK((reactor.counters().whole_syncs > 0) == has_volume(folder));
}

Task<void> sync_many_directories(LinuxReactor& reactor, const TemporaryFolder& folder) {
  const bool can_share = has_volume(folder);
  std::vector<Future<IoStatus>> syncs;
  for (int i = 0; i < 1000; ++i) {
    const std::string path = folder / std::to_string(i);
    REQUIRE(paths::make_directories(path));
  }
  syncs.reserve(1000);
  for (int i = 0; i < 1000; ++i) syncs.push_back(reactor.files().sync_directory(folder / std::to_string(i)));
  auto of_nothing = reactor.files().sync_directory(folder / "missing");
  auto of_file = reactor.files().sync_directory(folder / "probe");
  for (Future<IoStatus>& sync : syncs) {
    const IoStatus done = co_await std::move(sync);
    CHECK(done);
  }
  IoStatus refused = co_await std::move(of_nothing);
  CHECK(refused == IoStatus(std::unexpected(IoError::not_found)));
  refused = co_await std::move(of_file);
  CHECK(refused == IoStatus(std::unexpected(IoError::not_directory)));
  CHECK((reactor.counters().whole_syncs > 0) == can_share);
}

Task<void> write_sync_and_end(Reactor& reactor, std::string path, int& ended) {
  const std::unique_ptr<File> file = co_await open_file(reactor, std::move(path), OpenMode::create_new);
  for (int round = 0; round < 20; ++round) {
    const IoStatus written = co_await write_one(*file, 0, pattern(400, 1));
    REQUIRE(written);
    const IoStatus done = co_await file->sync(SyncKind::data);
    CHECK(done);
  }
  ++ended;
}

}  // namespace

TEST_CASE("many files are synced as one file system") { with_each_engine(sync_many); }
TEST_CASE("many directories share their syncs") { with_each_engine(sync_many_directories); }

TEST_CASE("syncs that come while others are under way all end") {
  const auto reactor = make_reactor();
  const TemporaryFolder folder;
  TaskGroup tasks(reactor->ready());
  int ended = 0;
  for (int i = 0; i < 40; ++i) tasks.spawn(write_sync_and_end(*reactor, folder / std::to_string(i), ended));
  finish(*reactor, tasks);
  CHECK(ended == 40);
}

TEST_CASE("the worker reads what is in the page cache, and the disk gives the rest") {
  with_each_engine(read_on_the_worker);
}

TEST_CASE("a full disk is no space, not doubt") { with_each_engine(run_out_of_space); }

TEST_CASE("a write that fits in part says no space and leaves the part") { with_each_engine(fit_in_part); }

TEST_CASE("an operation goes on when its future and its file are gone") {
  for (const FileEngineKind kind : {FileEngineKind::automatic, FileEngineKind::thread}) {
    LinuxOptions options;
    options.file_engine = kind;
    const TemporaryFolder folder;
    {
      const auto reactor = make_reactor(options);
      TaskGroup tasks(reactor->ready());
      tasks.spawn(forget_a_write(*reactor, folder));
      finish(*reactor, tasks);
    }
    CHECK((content_of(folder / "f") == as_text(pattern(2'000'000, 5).view())));
  }
}

TEST_CASE("a durable write does not wait for the file thread") {
  with_each_engine([](LinuxReactor& reactor, const TemporaryFolder& folder) -> Task<void> {
    const std::unique_ptr<File> file = co_await open_file(reactor, folder / "f", OpenMode::create_new);
    // The thread cannot open a pipe until it has a writer.
    const std::string pipe = folder / "pipe";
    REQUIRE(::mkfifo(pipe.c_str(), 0600) == 0);
    auto opening = reactor.files().open(pipe, OpenMode::read);
    Slice blocks = aligned_slice(50 * direct_unit);
    std::ranges::copy(pattern(blocks.size(), 1).view(), blocks.writable().begin());
    for (const std::uint64_t offset : {std::uint64_t{0}, std::uint64_t{blocks.size()}}) {
      std::vector<Slice> slices(1, blocks);
      const IoStatus written = co_await file->write_durably(offset, std::move(slices));
      CHECK(written);
      file->begin_direct_writes();
    }
    CHECK_FALSE(opening.is_ready());
    const Descriptor writer(::open(pipe.c_str(), O_RDWR | O_CLOEXEC));
    [[maybe_unused]] const FileResult opened = co_await std::move(opening);
    const std::string once(as_text(blocks.view()));
    CHECK((content_of(folder / "f") == once + once));
  });
}

TEST_CASE("a durable direct overwrite of any size goes to the ring, or works without one") {
  with_each_engine([](LinuxReactor& reactor, const TemporaryFolder& folder) -> Task<void> {
    const std::unique_ptr<File> file = co_await open_file(reactor, folder / "f", OpenMode::create_new);
    const bool uses_ring = file->begin_direct_writes() && reactor.file_engine() == FileEngineKind::io_uring;
    Slice block = huge_slice(3 << 20);
    std::uint64_t started = 0;
    for (const int fill : {1, 2}) {
      std::ranges::fill(block.writable(), static_cast<std::uint8_t>(fill));
      std::vector<Slice> slices(1, block);
      started = reactor.counters().ring_operations;
      const IoStatus written = co_await file->write_durably(0, std::move(slices));
      CHECK(written);
    }
    CHECK(reactor.counters().ring_operations - started == (uses_ring ? 1U : 0U));
    CHECK((content_of(folder / "f") == as_text(block.view())));
  });
}

TEST_CASE("too many file operations are refused and counted") {
  for (const FileEngineKind kind : {FileEngineKind::automatic, FileEngineKind::thread}) {
    LinuxOptions options;
    options.file_engine = kind;
    options.file_queue_limit = 4;
    const auto reactor = make_reactor(options);
    const TemporaryFolder folder;
    TaskGroup tasks(reactor->ready());
    tasks.spawn(refuse_too_many(*reactor, folder));
    finish(*reactor, tasks);
  }
}

}  // namespace highwater::io
