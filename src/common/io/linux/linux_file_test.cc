#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <string>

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

// Every test of files holds with io_uring and with the file thread; where the kernel forbids io_uring only the latter.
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

Task<void> write_and_read(LinuxReactor& reactor, const TemporaryFolder& folder) {
  const std::unique_ptr<File> file = co_await open_file(reactor, folder / "f", OpenMode::create_new);
  // Small and large ones take different ways, and 2,500 pieces are more than one call of the kernel takes.
  const std::size_t sizes[] = {1, 4'096, 256 * 1'024, 256 * 1'024 + 1, 3'000'000};
  std::uint64_t end = 0;
  for (const std::size_t size : sizes) {
    const Slice slice = pattern(size, static_cast<std::uint8_t>(size));
    const IoStatus written = co_await write_one(*file, end, slice);
    REQUIRE(written);
    const IoResult<Slice> back = co_await file->read(end, size);
    REQUIRE(back);
    CHECK(same(*back, slice));
    end += size;
  }
  for (const std::size_t size : {std::size_t{10}, std::size_t{1'000}}) {
    const Slice whole = pattern(2'500 * size, 3);
    std::vector<Slice> pieces;
    for (std::size_t i = 0; i < 2'500; ++i) pieces.push_back(whole.part(i * size, size));
    pieces.push_back(Slice());
    const IoStatus written = co_await file->write(end, std::move(pieces));
    REQUIRE(written);
    const IoResult<Slice> back = co_await file->read(end, whole.size());
    REQUIRE(back);
    CHECK(same(*back, whole));
    end += whole.size();
  }
  const IoStatus synced = co_await file->sync(SyncKind::data);
  CHECK(synced);
  const IoStatus all_synced = co_await file->sync(SyncKind::data_and_metadata);
  CHECK(all_synced);
  const IoResult<std::uint64_t> size = co_await file->size();
  CHECK(size == end);
}

Task<void> read_past_the_end(LinuxReactor& reactor, const TemporaryFolder& folder) {
  const std::unique_ptr<File> file = co_await open_file(reactor, folder / "f", OpenMode::create);
  const IoStatus written = co_await write_one(*file, 0, Slice::copy_of(as_bytes("0123456789")));
  REQUIRE(written);
  const IoResult<Slice> tail = co_await file->read(7, 1u << 30);
  REQUIRE(tail);
  CHECK(as_text(tail->view()) == "789");
  const IoResult<Slice> nothing = co_await file->read(10, 100);
  REQUIRE(nothing);
  CHECK(nothing->empty());
  const IoResult<std::optional<Slice>> now = file->try_read(11, 5);
  REQUIRE(now);
  CHECK((now->has_value() && (*now)->empty()));
  const IoStatus cut = co_await file->truncate(4);
  REQUIRE(cut);
  const IoResult<Slice> rest = co_await file->read(0, 100);
  REQUIRE(rest);
  CHECK(as_text(rest->view()) == "0123");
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

Slice aligned_pattern(std::size_t size, std::uint8_t first) {
  Slice slice = aligned_slice(size);
  std::ranges::copy(pattern(size, first).view(), slice.writable().begin());
  return slice;
}

Task<void> write_directly(LinuxReactor& reactor, const TemporaryFolder& folder) {
  const std::unique_ptr<File> file = co_await open_file(reactor, folder / "f", OpenMode::create);
  // Without direct writes in the file system, ordinary writes must give the same file.
  const bool is_direct = file->begin_direct_writes();
  CAPTURE(is_direct);
  std::uint64_t end = 0;
  std::vector<Slice> wrote;
  for (const std::size_t size : {1 * direct_unit, 64 * direct_unit, 600 * direct_unit}) {
    wrote.push_back(aligned_pattern(size, static_cast<std::uint8_t>(size / direct_unit)));
    const IoStatus written = co_await write_one(*file, end, wrote.back());
    REQUIRE(written);
    end += size;
  }
  file->end_direct_writes();
  wrote.push_back(pattern(777, 9));
  const IoStatus written = co_await write_one(*file, end, wrote.back());
  REQUIRE(written);
  const IoStatus synced = co_await file->sync(SyncKind::data);
  REQUIRE(synced);
  std::uint64_t position = 0;
  for (const Slice& slice : wrote) {
    const IoResult<Slice> back = co_await file->read(position, slice.size());
    REQUIRE(back);
    CHECK(same(*back, slice));
    position += slice.size();
  }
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

Task<void> read_uncached(LinuxReactor& reactor, const TemporaryFolder& folder) {
  const std::string path = folder / "f";
  const Slice slice = pattern(200'000, 1);
  const std::unique_ptr<File> file = co_await synced_file(reactor, path, slice);
  drop_from_page_cache(path, 0, 0);
  // Whether the kernel really let go is its own choice; what comes back must be right either way.
  const IoResult<std::optional<Slice>> now = file->try_read(0, slice.size());
  REQUIRE(now);
  if (now->has_value()) CHECK(same(**now, slice));
  const IoResult<Slice> back = co_await file->read(0, slice.size());
  REQUIRE(back);
  CHECK(same(*back, slice));
  const IoResult<std::optional<Slice>> again = file->try_read(0, slice.size());
  REQUIRE(again);
  if (again->has_value()) CHECK(same(**again, slice));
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

Task<void> refuse_what_is_wrong(LinuxReactor& reactor, const TemporaryFolder& folder) {
  FileSystem& files = reactor.files();
  const FileResult absent = co_await files.open(folder / "absent", OpenMode::read);
  CHECK(absent.error() == IoError::not_found);
  const std::unique_ptr<File> file = co_await open_file(reactor, folder / "f", OpenMode::create_new);
  const FileResult twice = co_await files.open(folder / "f", OpenMode::create_new);
  CHECK(twice.error() == IoError::already_exists);
  const IoStatus under_a_file = co_await files.make_directories(folder / "f/below");
  CHECK(under_a_file.error() == IoError::not_directory);
  const auto listed = co_await files.list(folder / "absent");
  CHECK(listed.error() == IoError::not_found);
  const IoStatus made = co_await files.make_directories(folder / "d/e");
  CHECK(made);
  const IoStatus not_empty = co_await files.remove(folder / "d");
  CHECK(not_empty.error() == IoError::not_empty);
  const IoResult<Slice> too_big = co_await files.read_file("/dev/full", 10);
  CHECK(too_big.error() == IoError::other);
  const std::unique_ptr<File> readable = co_await open_file(reactor, folder / "f", OpenMode::read);
  const IoStatus refused = co_await write_one(*readable, 0, pattern(1, 0));
  CHECK_FALSE(refused);
}

Task<void> keep_house(LinuxReactor& reactor, const TemporaryFolder& folder) {
  FileSystem& files = reactor.files();
  const IoStatus made = co_await files.make_directories(folder / "a/b/c");
  REQUIRE(made);
  const IoStatus again = co_await files.make_directories(folder / "a/b/c/");
  REQUIRE(again);
  const IoStatus replaced = co_await files.replace_file(folder / "a/z", Slice::copy_of(as_bytes("one")));
  REQUIRE(replaced);
  const IoStatus replaced_again = co_await files.replace_file(folder / "a/z", Slice::copy_of(as_bytes("two")));
  REQUIRE(replaced_again);
  std::vector<NewFile> many;
  for (int i = 0; i < 20; ++i)
    many.push_back({folder / (i % 2 == 0 ? "a/b/" : "a/b/c/") + std::to_string(i), Slice::copy_of(as_bytes("many"))});
  const IoStatus all_replaced = co_await files.replace_files(std::move(many));
  REQUIRE(all_replaced);
  const IoResult<Slice> one_of_many = co_await files.read_file(folder / "a/b/c/19", 4);
  REQUIRE(one_of_many);
  CHECK(as_text(one_of_many->view()) == "many");
  const IoResult<std::vector<DirectoryEntry>> even = co_await files.list(folder / "a/b");
  REQUIRE(even);
  CHECK(even->size() == 11);
  const IoStatus renamed = co_await files.rename(folder / "a/z", folder / "a/y");
  REQUIRE(renamed);
  const IoStatus synced = co_await files.sync_directory(folder / "a");
  CHECK(synced);
  const IoResult<std::vector<DirectoryEntry>> entries = co_await files.list(folder / "a");
  REQUIRE(entries);
  REQUIRE(entries->size() == 2);
  CHECK(entries->front().name == "b");
  CHECK(entries->front().is_directory);
  CHECK(entries->back().name == "y");
  CHECK_FALSE(entries->back().is_directory);
  const IoResult<Slice> content = co_await files.read_file(folder / "a/y", 3);
  REQUIRE(content);
  CHECK(as_text(content->view()) == "two");
  const std::vector<std::string> asked{folder / "a/y", folder / "a/z", folder / "a/b"};
  const auto sizes = co_await files.sizes(asked);
  CHECK(sizes == std::vector<std::optional<std::uint64_t>>{3, std::nullopt, std::nullopt});
  const IoResult<DiskSpace> space = co_await files.space(folder.path());
  REQUIRE(space);
  CHECK(space->total_bytes >= space->usable_bytes);
  const IoStatus removed = co_await files.remove(folder / "a/y");
  CHECK(removed);
  const IoStatus tree = co_await files.remove_tree(folder / "a");
  CHECK(tree);
  const IoResult<std::vector<DirectoryEntry>> rest = co_await files.list(folder.path());
  REQUIRE(rest);
  CHECK(rest->empty());
}

Task<void> ask_without_waiting(LinuxReactor& reactor, const TemporaryFolder& folder) {
  FileSystem& files = reactor.files();
  Future<IoStatus> one = files.replace_file(folder / "x", Slice::copy_of(as_bytes("1")));
  Future<IoStatus> two = files.rename(folder / "x", folder / "y");
  Future<IoStatus> three = files.replace_file(folder / "x", Slice::copy_of(as_bytes("3")));
  Future<IoStatus> four = files.remove(folder / "y");
  Future<IoResult<Slice>> five = files.read_file(folder / "x", 10);
  const IoResult<Slice> content = co_await std::move(five);
  REQUIRE(content);
  CHECK(as_text(content->view()) == "3");
  CHECK((one.is_ready() && two.is_ready() && three.is_ready() && four.is_ready()));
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
  return Volumes().volume_of(file->get(), folder / "probe") != nullptr;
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

Task<void> read_between_changes(LinuxReactor& reactor, const TemporaryFolder& folder) {
  constexpr std::size_t reads_per_change = 100;
  std::vector<Future<IoStatus>> changes;
  std::vector<Future<IoResult<Slice>>> reads;
  for (std::uint8_t version = 0; version < 20; ++version) {
    const std::string next = folder / std::to_string(version);
    const IoResult<Descriptor> file = paths::open(next, OpenMode::create_new);
    REQUIRE(file);
    REQUIRE(::write(file->get(), &version, 1) == 1);
    changes.push_back(reactor.files().rename(next, folder / "current"));
    for (std::size_t i = 0; i < reads_per_change; ++i)
      reads.push_back(reactor.files().read_file(folder / "current", 1));
  }
  for (std::size_t i = 0; i < reads.size(); ++i) {
    const IoResult<Slice> content = co_await std::move(reads[i]);
    REQUIRE(content);
    CHECK(content->view().front() == i / reads_per_change);
  }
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
TEST_CASE("reads that share threads see the changes before them and none behind them") {
  with_each_engine(read_between_changes);
}

TEST_CASE("syncs that come while others are under way all end") {
  const auto reactor = make_reactor();
  const TemporaryFolder folder;
  TaskGroup tasks(reactor->ready());
  int ended = 0;
  for (int i = 0; i < 40; ++i) tasks.spawn(write_sync_and_end(*reactor, folder / std::to_string(i), ended));
  finish(*reactor, tasks);
  CHECK(ended == 40);
}

TEST_CASE("what was written is read back, in small and large pieces") { with_each_engine(write_and_read); }

TEST_CASE("direct writes, and others after them, are read back") { with_each_engine(write_directly); }

TEST_CASE("the worker reads what is in the page cache, and the disk gives the rest") {
  with_each_engine(read_on_the_worker);
}

TEST_CASE("a read past the end is short, and empty beyond it") { with_each_engine(read_past_the_end); }

TEST_CASE("what the page cache let go is read from the disk") { with_each_engine(read_uncached); }

TEST_CASE("a full disk is no space, not doubt") { with_each_engine(run_out_of_space); }

TEST_CASE("a write that fits in part says no space and leaves the part") { with_each_engine(fit_in_part); }

TEST_CASE("wrong paths and modes are told apart") { with_each_engine(refuse_what_is_wrong); }

TEST_CASE("folders are made, listed in order, renamed and removed") { with_each_engine(keep_house); }

TEST_CASE("calls on one path happen in the order in which they were made") { with_each_engine(ask_without_waiting); }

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
