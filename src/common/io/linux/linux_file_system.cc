#include "common/io/linux/linux_file_system.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "common/io/linux/linux_file.h"
#include "common/io/linux/paths.h"

namespace highwater::io {

namespace {

using Opened = IoResult<std::unique_ptr<File>>;

constexpr std::size_t syncs_on_thread_max = 32;
constexpr std::size_t sharing_max = 256;

class DirectorySyncJob final : public Job {
 public:
  DirectorySyncJob(std::string path, Volumes& volumes, Promise<IoStatus> promise, std::size_t& under_way)
      : path_(std::move(path)), volumes_(&volumes), promise_(std::move(promise)), under_way_(&under_way) {
    ++under_way;
  }
  void run() override { outcome_ = paths::sync_directory(path_, volumes_); }
  void finish() override {
    --*under_way_;
    promise_.complete(outcome_);
  }

 private:
  std::string path_;
  Volumes* volumes_;
  Promise<IoStatus> promise_;
  std::size_t* under_way_;
  IoStatus outcome_;
};

// The File is made on the loop, where it lives.
class OpenJob final : public Job {
 public:
  // Without a mode, `path` is a directory that is opened for a sync.
  OpenJob(std::string path, std::optional<OpenMode> mode, FileEngine& engine, Promise<Opened> promise)
      : path_(std::move(path)), mode_(mode), engine_(&engine), promise_(std::move(promise)) {}

  Order order() const override {
    const bool may_create = mode_.has_value() && mode_ != OpenMode::read && mode_ != OpenMode::read_write;
    return may_create ? Order::exclusive : Order::shared;
  }
  void run() override {
    if (!mode_.has_value()) path_ += '/';  // a file is refused, and the volume is that of the directory itself
    fd_ = paths::open(path_, mode_.value_or(OpenMode::read));
    // A read on the loop must not update the access time, which may wait for the disk. Only the owner may ask that.
    if (fd_ && engine_->access() == LoopAccess::guarded) ::fcntl(fd_->get(), F_SETFL, O_NOATIME);
    if (!fd_ || mode_ == OpenMode::read) return;
    volume_ = engine_->volumes().volume_of(fd_->get(), path_);
    if (volume_ != nullptr && volume_->traits().preallocates) volume_->state().add_file(fd_->get());
    struct stat facts{};
    if (::fstat(fd_->get(), &facts) == 0) names_ = facts.st_nlink;
  }
  void finish() override {
    if (!fd_) return promise_.complete(std::unexpected(fd_.error()));
    auto file = std::make_shared<OpenFile>(std::move(*fd_), std::move(volume_), engine_->thread());
    promise_.complete(std::make_unique<LinuxFile>(std::move(file), *engine_, names_));
  }

 private:
  std::string path_;
  std::optional<OpenMode> mode_;
  FileEngine* engine_;
  Promise<Opened> promise_;
  IoResult<Descriptor> fd_;
  std::shared_ptr<Volume> volume_;
  std::uint64_t names_ = 1;
};

template <class T>
Future<IoResult<T>> read_on_thread(FileEngine& engine, std::move_only_function<IoResult<T>()> work) {
  if (engine.thread().full()) engine.refuse();
  return engine.thread().call<IoResult<T>>(engine.ready(), std::move(work), std::unexpected(IoError::other),
                                           Job::Order::shared);
}

Future<Opened> open_on_thread(FileEngine& engine, std::string path, std::optional<OpenMode> mode) {
  if (engine.thread().full()) {
    engine.refuse();
    return Future<Opened>::ready(std::unexpected(IoError::other));
  }
  auto [promise, future] = make_future<Opened>(engine.ready());
  engine.thread().submit(std::make_unique<OpenJob>(std::move(path), mode, engine, std::move(promise)));
  return std::move(future);
}

// Counting the preallocated space takes a call per open file, so it is left out while much is free.
IoResult<DiskSpace> space_with_preallocated(const std::string& path, VolumeTable& table) {
  constexpr std::uint64_t ample_bytes = std::uint64_t{32} << 30;
  IoResult<DiskSpace> space = paths::space(path);
  struct stat facts{};
  if (space && space->usable_bytes < ample_bytes && ::stat(path.c_str(), &facts) == 0)
    space->usable_bytes = std::min(space->usable_bytes + table.state_of(facts.st_dev)->preallocated_bytes(),
                                   std::max(space->total_bytes, space->usable_bytes));
  return space;
}

}  // namespace

Future<Opened> LinuxFileSystem::open(std::string path, OpenMode mode) {
  return open_on_thread(*engine_, std::move(path), mode);
}

Future<IoResult<std::vector<DirectoryEntry>>> LinuxFileSystem::list(std::string directory) {
  return read_on_thread<std::vector<DirectoryEntry>>(*engine_,
                                                     [path = std::move(directory)] { return paths::list(path); });
}

Future<IoStatus> LinuxFileSystem::make_directories(std::string path) {
  return engine_->call<void>([path = std::move(path)] { return paths::make_directories(path); });
}

Future<IoStatus> LinuxFileSystem::rename(std::string from, std::string to) {
  return engine_->call<void>([from = std::move(from), to = std::move(to)] { return paths::rename(from, to); });
}

Future<IoStatus> LinuxFileSystem::remove(std::string path) {
  return engine_->call<void>([path = std::move(path)] { return paths::remove(path); });
}

Future<IoStatus> LinuxFileSystem::remove_tree(std::string path) {
  return engine_->call<void>([path = std::move(path)] { return paths::remove_tree(path); });
}

Future<IoStatus> LinuxFileSystem::sync_directory(std::string path) {
  if (syncs_on_thread_ + sharing_ < syncs_on_thread_max) return sync_on_thread(std::move(path));
  auto [promise, future] = make_future<IoStatus>(engine_->ready());
  waiting_syncs_.push_back({std::move(path), std::move(promise)});
  if (sharing_ < sharing_max) {
    ++sharing_;
    tasks_.spawn(sync_waiting());
  }
  return std::move(future);
}

Future<IoStatus> LinuxFileSystem::sync_on_thread(std::string path) {
  if (engine_->thread().full()) {
    engine_->refuse();
    return Future<IoStatus>::ready(std::unexpected(IoError::other));
  }
  auto [promise, future] = make_future<IoStatus>(engine_->ready());
  engine_->thread().submit(
      std::make_unique<DirectorySyncJob>(std::move(path), engine_->volumes(), std::move(promise), syncs_on_thread_));
  return std::move(future);
}

Task<void> LinuxFileSystem::sync_waiting() {
  while (!waiting_syncs_.empty()) {
    DirectorySync sync = std::move(waiting_syncs_.front());
    waiting_syncs_.pop_front();
    auto directory = co_await open_on_thread(*engine_, sync.path, std::nullopt);
    // The other tasks may hold the last descriptors.
    if (!directory.has_value() && directory.error() == IoError::too_many_files && sharing_ > 1) {
      waiting_syncs_.push_front(std::move(sync));
      break;
    }
    IoStatus outcome;
    if (directory.has_value()) {
      outcome = co_await (*directory)->sync(SyncKind::data_and_metadata);
    } else {
      outcome = std::unexpected(directory.error());
    }
    sync.promise.complete(outcome);
  }
  --sharing_;
}

Future<IoResult<DiskSpace>> LinuxFileSystem::space(std::string path) {
  return engine_->call<DiskSpace>(
      [this, path = std::move(path)] { return space_with_preallocated(path, engine_->volumes().table()); });
}

Future<IoResult<Slice>> LinuxFileSystem::read_file(std::string path, std::size_t limit) {
  return read_on_thread<Slice>(*engine_, [path = std::move(path), limit] { return paths::read_file(path, limit); });
}

Future<std::vector<std::optional<std::uint64_t>>> LinuxFileSystem::sizes(std::vector<std::string> paths) {
  using Sizes = std::vector<std::optional<std::uint64_t>>;
  if (engine_->thread().full()) engine_->refuse();
  Sizes unknown(paths.size());
  return engine_->thread().call<Sizes>(
      engine_->ready(), [names = std::move(paths)] { return paths::sizes(names); }, std::move(unknown),
      Job::Order::shared);
}

Future<IoStatus> LinuxFileSystem::replace_file(std::string path, Slice content) {
  return engine_->call<void>([this, path = std::move(path), content = std::move(content)] {
    return paths::replace_file(path, content, &engine_->volumes());
  });
}

Future<IoStatus> LinuxFileSystem::replace_files(std::vector<NewFile> files) {
  return engine_->call<void>(
      [this, files = std::move(files)] { return paths::replace_files(files, engine_->volumes()); });
}

}  // namespace highwater::io
