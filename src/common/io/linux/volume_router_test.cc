#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <latch>

#include "common/io/linux/file_operation.h"
#include "common/io/linux/job_pool.h"
#include "common/io/linux/test_support.h"
#include "common/io/linux/volume_table.h"

namespace highwater::io {
namespace {

template <class T>
T result_of(LinuxReactor& reactor, Future<T> future) {
  REQUIRE(reactor.run_until([&future] { return future.is_ready(); }, patience));
  return std::move(future).operator co_await().await_resume();
}

std::shared_ptr<VolumeTable> table_of(const std::vector<std::string>& directories) {
  return std::make_shared<VolumeTable>(directories);
}

TEST_CASE("directories share queues exactly if they are on one file system") {
  const TemporaryFolder folder;
  CHECK(table_of({folder / "a", folder / "not/yet"})->access() == std::vector{LoopAccess::guarded});
  REQUIRE(::symlink("/proc", (folder / "nested").c_str()) == 0);
  const auto table = table_of({folder / "", folder / "nested", "/proc/self"});
  CHECK(table->access().size() == 3);
  CHECK(table->number_of(folder.path()) == 1);
  CHECK(table->number_of(folder / "nested2/file") == 1);
  CHECK(table->number_of(folder / "nested/file") == 2);
  CHECK(table->access()[2] == LoopAccess::none);
  CHECK(table->number_of("/etc/hosts") == 0);
}

TEST_CASE("a call that hangs on one volume holds up no other, and fills only its own queue") {
  const TemporaryFolder sound;
  const TemporaryFolder hung;  // among the other paths, which have their own queues too
  LinuxOptions options;
  options.file_queue_limit = 8;
  options.volume_table = table_of({sound.path(), "/proc"});
  const auto reactor = make_reactor(options);
  FileSystem& files = reactor->files();
  REQUIRE(::mkfifo((hung / "pipe").c_str(), 0600) == 0);
  auto opening = files.open(hung / "pipe", OpenMode::read);
  while (reactor->counters().refused == 0) (void)files.space(hung.path());

  const Slice content = Slice::copy_of(as_bytes("content"));
  CHECK(result_of(*reactor, files.replace_files({{sound / "f", content}})));
  const auto file = result_of(*reactor, files.open(sound / "f", OpenMode::read_write)).value();
  auto writing = file->write(content.size(), {content});
  CHECK_FALSE(writing.is_ready());  // not on the loop
  CHECK(result_of(*reactor, std::move(writing)));
  CHECK(result_of(*reactor, file->sync(SyncKind::data)));
  CHECK(result_of(*reactor, file->read(0, 100)).value().size() == 2 * content.size());

  CHECK_FALSE(opening.is_ready());
  const Descriptor writer(::open((hung / "pipe").c_str(), O_RDWR | O_CLOEXEC));
  CHECK(result_of(*reactor, std::move(opening)));
}

TEST_CASE("after a sync has failed on one core, nothing on that volume becomes durable on another") {
  for (const FileEngineKind engine : {FileEngineKind::automatic, FileEngineKind::thread}) {
    const TemporaryFolder folder;
    LinuxOptions options;
    options.file_engine = engine;
    options.volume_table = table_of({folder.path()});
    const auto reactor = make_reactor(options);
    FileSystem& files = reactor->files();
    const auto file = result_of(*reactor, files.open(folder / "f", OpenMode::create)).value();
    const Slice content = Slice::copy_of(as_bytes("content"));
    std::vector<NewFile> many(20);
    for (std::size_t i = 0; i < many.size(); ++i) many[i] = {folder / std::to_string(i), content};

    Inbox inbox;
    Background closer(inbox, "closer", 8);
    Descriptor fd = paths::open(folder / "other", OpenMode::create).value();
    const auto volume = Volumes(options.volume_table).volume_of(fd.get(), folder / "other");
    const auto other = std::make_shared<OpenFile>(std::move(fd), volume, closer);
    for (const int error : {ENOSPC, EIO}) {
      CAPTURE(error);
      const bool is_sound = error == ENOSPC;
      SyncOperation(other, SyncKind::data, {}).advance(-error);
      for (const SyncKind kind : {SyncKind::data, SyncKind::data_in_group, SyncKind::data_in_background})
        CHECK(result_of(*reactor, file->sync(kind)).has_value() == is_sound);
      CHECK(result_of(*reactor, file->write_durably(0, {content})).has_value() == is_sound);
      CHECK(result_of(*reactor, files.sync_directory(folder.path())).has_value() == is_sound);
      CHECK(result_of(*reactor, files.replace_file(folder / "g", content)).has_value() == is_sound);
      CHECK(result_of(*reactor, files.replace_files(many)).has_value() == is_sound);
    }
    CHECK_FALSE(options.volume_table->state_of(0)->has_failed());
  }
}

TEST_CASE("a durable write ends with a probe exactly if it extends its file") {
  const TemporaryFolder folder;
  Inbox inbox;
  Background closer(inbox, "closer", 8);
  const auto volume =
      std::make_shared<Volume>(Descriptor(), Volume::Traits{.needs_probe = true}, std::make_shared<VolumeState>());
  const auto file = std::make_shared<OpenFile>(paths::open(folder / "f", OpenMode::create).value(), volume, closer);
  for (const bool extends : {true, false}) {
    WriteOperation on_thread(file, 0, {Slice::copy_of(as_bytes("block"))});
    on_thread.make_durable(WriteOperation::Path::page_cache);
    on_thread.run();
    CHECK(on_thread.outcome());
    CHECK((on_thread.kind() == FileOperation::Kind::probe) == extends);
  }
}

TEST_CASE("space beyond the end of an open file counts once") {
  constexpr std::uint64_t bytes = 1 << 20;
  const TemporaryFolder folder;
  const Descriptor first = paths::open(folder / "f", OpenMode::create).value();
  const Descriptor second = paths::open(folder / "f", OpenMode::create).value();
  if (::fallocate(first.get(), FALLOC_FL_KEEP_SIZE, 0, bytes) != 0) {
    MESSAGE("NOT RUN: this file system does not preallocate");
    return;
  }
  VolumeState state;
  for (const int fd : {first.get(), second.get()}) state.add_file(fd);
  CHECK(state.preallocated_bytes() / bytes == 1);
  for (const int fd : {first.get(), second.get()}) state.remove_file(fd);
  CHECK(state.preallocated_bytes() == 0);
}

TEST_CASE("a pool runs its jobs side by side") {
  constexpr std::size_t jobs = 4;
  Inbox inbox;
  ReadyQueue ready;
  std::latch all_running(jobs);
  JobPool pool(inbox, "pool", jobs);
  const auto meet = [&all_running] {
    all_running.arrive_and_wait();
    return Done{};
  };
  for (std::size_t i = 0; i < jobs; ++i)
    pool.submit(std::make_unique<CallJob<Done>>(meet, make_future<Done>(ready).first));
  pool.stop();
  CHECK(inbox.run() == jobs);
  CHECK(pool.under_way() == 0);
}

}  // namespace
}  // namespace highwater::io
