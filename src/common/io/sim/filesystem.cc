#include "common/io/sim/filesystem.h"

#include <algorithm>

#include "common/foundation/base/check.h"
#include "common/io/sim/reactor.h"

namespace highwater::io::sim {

namespace {

constexpr Duration hang_interval = Duration::from_ms(20);  // between two looks at a sync that hangs

// Answers with `sync(disk, inode)`.
template <class Sync>
void finish_sync(SimReactor& reactor, Disk& disk, InodePtr inode, Sync sync, Instant time, Promise<IoStatus> promise) {
  reactor.deliver_at(time, [&reactor, &disk, inode = std::move(inode), sync, answer = std::move(promise)]() mutable {
    if (!disk.hangs(*inode)) return answer.complete(sync(disk, *inode));
    finish_sync(reactor, disk, std::move(inode), sync, reactor.world().now() + hang_interval, std::move(answer));
  });
}

// Unlike SentInode, it loads pages and meets the disk's errors.
struct DiskReadHandle final : ReadableFileHandle {
  DiskReadHandle(Disk& of, Inode& file) : disk(of), inode(file) {}
  std::size_t read(std::uint64_t offset, MutableBytes buffer) const override {
    const Slice bytes = disk.read(inode, offset, buffer.size()).value_or(Slice());
    std::ranges::copy(bytes.view(), buffer.begin());
    return bytes.size();
  }
  Disk& disk;
  Inode& inode;
};

class SimFile final : public File {
 public:
  SimFile(SimReactor& reactor, Disk& disk, InodePtr inode, OpenMode mode)
      : reactor_(&reactor), process_id_(reactor.process().id()), disk_(&disk), inode_(std::move(inode)), mode_(mode) {}
  ~SimFile() override {
    if (locked_ && inode_->locked_by == process_id_) inode_->locked_by = 0;
  }

  Future<IoResult<Slice>> read(std::uint64_t offset, std::size_t length) override {
    auto [promise, future] = reactor_->make_future<IoResult<Slice>>();
    HW_CHECK(!is_direct_);
    reactor_->deliver_at(after(Duration::from_us(2), disk_->conditions().read_max),
                         [disk = disk_, inode = inode_, offset, length, answer = std::move(promise)]() mutable {
                           answer.complete(disk->read(*inode, offset, length));
                         });
    return std::move(future);
  }

  Future<IoResult<Slice>> read_for_worker(std::uint64_t offset, std::size_t length) override {
    return read(offset, length);
  }

  IoResult<std::optional<Slice>> try_read(std::uint64_t offset, std::size_t length) override {
    if (is_cold(offset, length)) return std::nullopt;
    auto bytes = disk_->read(*inode_, offset, length);
    if (!bytes.has_value()) return std::unexpected(bytes.error());
    return std::move(*bytes);
  }

  std::optional<FilePart> cached_part(std::uint64_t offset, std::size_t length) override {
    if (is_cold(offset, length)) return std::nullopt;
    if (offset + length >= inode_->file.size() + direct_unit) return std::nullopt;  // a page beyond the end
    return FilePart{std::make_shared<SentInode>(inode_), offset, length};
  }

  Cached cached(std::uint64_t offset, std::size_t length) override {
    const Cached pages = Disk::cached(*inode_, offset, length);
    return pages == Cached::all && is_cold(offset, length) ? Cached::none : pages;
  }

  bool read_on_thread(std::uint64_t /*offset*/, std::size_t /*length*/, ThreadRead work,
                      std::move_only_function<void()> done) override {
    reactor_->deliver_at(after(Duration::from_us(2), disk_->conditions().read_max),
                         [disk = disk_, inode = inode_, work = std::move(work), done = std::move(done)]() mutable {
                           work(DiskReadHandle(*disk, *inode));
                           done();
                         });
    return true;
  }

  void drop_cached(std::uint64_t offset, std::size_t length) override { Disk::evict(*inode_, offset, length); }

  // Every eighth file stands for a file system without direct writes. A direct write takes the time of the disk, and
  // is no more durable than another: the disk's cache and the file's size wait for a sync through any descriptor.
  bool begin_direct_writes() override { return is_direct_ = inode_->id % 8 != 0; }
  void end_direct_writes() override { is_direct_ = false; }

  // Calls `then` with the result.
  template <class Then>
  void start_write(std::uint64_t offset, std::vector<Slice> slices, Then then) {
    if (mode_ == OpenMode::read) return then(std::unexpected(IoError::media));
    if (is_direct_) check_direct(offset, slices);
    inode_->modified = reactor_->wall_now();
    struct Write {
      InodePtr inode;
      std::uint64_t offset;
      std::vector<Slice> slices;
    };
    auto work = std::make_shared<Write>(Write{inode_, offset, std::move(slices)});
    Process& process = reactor_->process();
    const std::uint64_t id = process.add_in_flight([disk = disk_, work](Random& random) {
      // Killed while the kernel writes: nothing, a part, or all of it is there afterwards.
      const std::size_t whole = random.below(work->slices.size() + 1);
      if (whole < work->slices.size()) {
        Slice& last = work->slices[whole];
        last = last.part(0, random.below(last.size() + 1));
        work->slices.resize(whole + 1);
      }
      (void)disk->write(*work->inode, work->offset, work->slices);
    });
    reactor_->deliver_at(
        after(Duration::from_us(3), is_direct_ ? disk_->conditions().sync_max : disk_->conditions().write_max),
        [&process, id, disk = disk_, work, then = std::move(then)]() mutable {
          process.remove_in_flight(id);
          then(disk->write(*work->inode, work->offset, work->slices));
        });
  }

  Future<IoStatus> write(std::uint64_t offset, std::vector<Slice> slices) override {
    auto [promise, future] = reactor_->make_future<IoStatus>();
    start_write(offset, std::move(slices),
                [answer = std::move(promise)](IoStatus written) mutable { answer.complete(written); });
    return std::move(future);
  }

  // A crash can come between the write and its sync.
  Future<IoStatus> write_durably(std::uint64_t offset, std::vector<Slice> slices) override {
    std::uint64_t length = 0;
    for (const Slice& slice : slices) length += slice.size();
    const auto sync_range = [offset, length](Disk& disk, Inode& inode) {
      return disk.sync_range(inode, offset, length);
    };
    auto [promise, future] = reactor_->make_future<IoStatus>();
    start_write(
        offset, std::move(slices),
        [reactor = reactor_, disk = disk_, inode = inode_, sync_range,
         answer = std::move(promise)](IoStatus written) mutable {
          if (!written.has_value()) return answer.complete(written);
          const DiskConditions& conditions = disk->conditions();
          const Duration takes = disk->draw(conditions.sync_min, std::max(conditions.sync_min, conditions.sync_max));
          finish_sync(*reactor, *disk, std::move(inode), sync_range, reactor->world().now() + takes, std::move(answer));
        });
    return std::move(future);
  }

  // The model already lets any unsynced page reach the disk, or fail to, at any time.
  void start_write_back(std::uint64_t /*end*/) override {}

  Future<IoStatus> sync(SyncKind /*kind*/) override {
    auto [promise, future] = reactor_->make_future<IoStatus>();
    const auto sync_file = [generation = inode_->file.generation()](Disk& disk, Inode& inode) {
      return disk.sync(inode, generation);
    };
    finish_sync(*reactor_, *disk_, inode_, sync_file, after(disk_->conditions().sync_min, disk_->conditions().sync_max),
                std::move(promise));
    return std::move(future);
  }

  Future<IoStatus> truncate(std::uint64_t size) override {
    if (mode_ == OpenMode::read) return Future<IoStatus>::ready(std::unexpected(IoError::media));
    inode_->modified = reactor_->wall_now();
    auto [promise, future] = reactor_->make_future<IoStatus>();
    reactor_->deliver_at(after(Duration::from_us(2), disk_->conditions().name_max),
                         [disk = disk_, inode = inode_, size, answer = std::move(promise)]() mutable {
                           answer.complete(disk->truncate(*inode, size));
                         });
    return std::move(future);
  }

  Future<IoResult<std::uint64_t>> size() override {
    auto [promise, future] = reactor_->make_future<IoResult<std::uint64_t>>();
    reactor_->deliver_at(
        after(Duration::from_us(1), disk_->conditions().name_max),
        [inode = inode_, answer = std::move(promise)]() mutable { answer.complete(inode->file.size()); });
    return std::move(future);
  }

  Future<IoResult<WallTime>> modified() override { return Future<IoResult<WallTime>>::ready(inode_->modified); }

  Future<IoStatus> set_modified(WallTime time) override {
    inode_->modified = time;
    return Future<IoStatus>::ready({});
  }

  IoStatus try_lock() override {
    if (inode_->locked_by != 0) return std::unexpected(IoError::locked);
    inode_->locked_by = process_id_;
    locked_ = true;
    return {};
  }

 private:
  // The kernel refuses anything else.
  static void check_direct(std::uint64_t offset, const std::vector<Slice>& slices) {
    HW_CHECK(offset % direct_unit == 0);
    for (const Slice& slice : slices) {
      HW_CHECK(slice.size() % direct_unit == 0);
      HW_CHECK(reinterpret_cast<std::uintptr_t>(slice.data()) % direct_unit == 0);
    }
  }

  // A block that cannot be read is not in the page cache.
  bool is_cold(std::uint64_t offset, std::size_t length) {
    return disk_->random().chance_ppm(disk_->conditions().cold_ppm) || inode_->file.has_bad_block(offset, length) ||
           Disk::cached(*inode_, offset, length) != Cached::all;
  }

  Instant after(Duration min, Duration max) { return reactor_->world().now() + disk_->draw(min, std::max(min, max)); }

  SimReactor* reactor_;
  std::uint64_t process_id_;
  Disk* disk_;
  InodePtr inode_;
  OpenMode mode_;
  bool locked_ = false;
  bool is_direct_ = false;
};

std::string parent_of(const std::string& path) {
  const std::size_t slash = path.find_last_of('/');
  return slash == std::string::npos || slash == 0 ? "/" : path.substr(0, slash);
}

}  // namespace

void SimFileSystem::enqueue(Job job) {
  if (job.step_max == Duration{}) job.step_max = disk_->conditions().name_max;
  jobs_.push_back(std::move(job));
  if (jobs_.size() == 1) run_next();
}

void SimFileSystem::run_next() {
  const Job& job = jobs_.front();
  const Duration time = disk_->draw(job.step_min, std::max(job.step_min, job.step_max));
  reactor_->deliver_at(reactor_->world().now() + time, [this] { run_step(); });
}

void SimFileSystem::run_step() {
  Job& job = jobs_.front();
  if (std::ranges::any_of(job.synced, [this](const std::string& path) { return disk_->hangs(path); }))
    return reactor_->deliver_at(reactor_->world().now() + hang_interval, [this] { run_step(); });
  IoStatus status;
  if (!job.steps.empty()) {
    Step step = std::move(job.steps.front());
    job.steps.pop_front();
    status = step(job);
    if (status.has_value() && !job.steps.empty()) return run_next();
  }
  job.done(status);
  jobs_.pop_front();
  if (!jobs_.empty()) run_next();
}

// A call that is one step: `work` is done when its turn has come.
template <class T, class Work>
Future<T> SimFileSystem::single(Work work) {
  auto [promise, future] = reactor_->make_future<T>();
  Job job;
  job.done = [work = std::move(work), answer = std::move(promise)](IoStatus) mutable { answer.complete(work()); };
  enqueue(std::move(job));
  return std::move(future);
}

Future<IoResult<std::unique_ptr<File>>> SimFileSystem::open(std::string path, OpenMode mode) {
  using Opened = IoResult<std::unique_ptr<File>>;
  return single<Opened>([this, path = std::move(path), mode]() -> Opened {
    auto inode = disk_->open(path, mode);
    if (!inode.has_value()) return std::unexpected(inode.error());
    return std::make_unique<SimFile>(*reactor_, *disk_, std::move(*inode), mode);
  });
}

Future<IoResult<std::vector<DirectoryEntry>>> SimFileSystem::list(std::string directory) {
  return single<IoResult<std::vector<DirectoryEntry>>>(
      [this, directory = std::move(directory)] { return disk_->list(directory); });
}

Future<IoStatus> SimFileSystem::make_directories(std::string path) {
  return single<IoStatus>([this, path = std::move(path)] { return disk_->make_directories(path); });
}

Future<IoStatus> SimFileSystem::rename(std::string from, std::string to) {
  return single<IoStatus>([this, from = std::move(from), to = std::move(to)] { return disk_->rename(from, to); });
}

Future<IoStatus> SimFileSystem::remove(std::string path) {
  return single<IoStatus>([this, path = std::move(path)] { return disk_->remove(path); });
}

Future<IoStatus> SimFileSystem::sync_directory(std::string path) {
  auto [promise, future] = reactor_->make_future<IoStatus>();
  Job job;
  job.synced = {path};
  job.step_min = disk_->conditions().sync_min;
  job.step_max = disk_->conditions().sync_max;
  job.done = [this, path = std::move(path), answer = std::move(promise)](IoStatus) mutable {
    answer.complete(disk_->sync_directory(path));
  };
  enqueue(std::move(job));
  return std::move(future);
}

Future<IoResult<DiskSpace>> SimFileSystem::space(std::string path) {
  return single<IoResult<DiskSpace>>(
      [this, path = std::move(path)] { return IoResult<DiskSpace>(disk_->space(path)); });
}

Future<IoResult<Slice>> SimFileSystem::read_file(std::string path, std::size_t limit) {
  return single<IoResult<Slice>>([this, path = std::move(path), limit]() -> IoResult<Slice> {
    const auto inode = disk_->open(path, OpenMode::read);
    if (!inode.has_value()) return std::unexpected(inode.error());
    if ((*inode)->file.size() > limit) return std::unexpected(IoError::other);
    return disk_->read(**inode, 0, limit);
  });
}

Future<std::vector<std::optional<std::uint64_t>>> SimFileSystem::sizes(std::vector<std::string> paths) {
  using Sizes = std::vector<std::optional<std::uint64_t>>;
  return single<Sizes>([this, paths = std::move(paths)] {
    Sizes found(paths.size());
    for (std::size_t i = 0; i < paths.size(); ++i)
      if (const auto inode = disk_->open(paths[i], OpenMode::read); inode.has_value()) found[i] = (*inode)->file.size();
    return found;
  });
}

Future<IoStatus> SimFileSystem::replace_file(std::string path, Slice content) {
  auto [promise, future] = reactor_->make_future<IoStatus>();
  auto inode = std::make_shared<InodePtr>();
  const std::string temporary = path + ".tmp";
  Job job;
  job.synced = {path};
  job.steps.push_back([this, temporary, inode](Job&) -> IoStatus {
    auto opened = disk_->open(temporary, OpenMode::create_truncate);
    if (!opened.has_value()) return std::unexpected(opened.error());
    *inode = std::move(*opened);
    return {};
  });
  job.steps.push_back([this, inode, content](Job&) { return disk_->write(**inode, 0, {content}); });
  job.steps.push_back([this, inode](Job&) { return disk_->sync(**inode, (*inode)->file.generation()); });
  job.steps.push_back([this, temporary, path](Job&) { return disk_->rename(temporary, path); });
  job.steps.push_back([this, folder = parent_of(path)](Job&) { return disk_->sync_directory(folder); });
  job.done = [answer = std::move(promise)](IoStatus status) mutable { answer.complete(status); };
  enqueue(std::move(job));
  return std::move(future);
}

// In the order of the real one: until the first sync is done, no name changes.
Future<IoStatus> SimFileSystem::replace_files(std::vector<NewFile> files) {
  auto [promise, future] = reactor_->make_future<IoStatus>();
  auto inodes = std::make_shared<std::vector<InodePtr>>();
  Job job;
  for (const NewFile& file : files) {
    job.synced.push_back(file.path);
    job.steps.push_back([this, inodes, temporary = file.path + ".tmp"](Job&) -> IoStatus {
      auto opened = disk_->open(temporary, OpenMode::create_truncate);
      if (!opened.has_value()) return std::unexpected(opened.error());
      inodes->push_back(std::move(*opened));
      return {};
    });
    job.steps.push_back(
        [this, inodes, content = file.content](Job&) { return disk_->write(*inodes->back(), 0, {content}); });
  }
  job.steps.push_back([this, inodes](Job&) -> IoStatus {
    for (const InodePtr& inode : *inodes)
      if (IoStatus synced = disk_->sync(*inode, inode->file.generation()); !synced.has_value()) return synced;
    return {};
  });
  for (const NewFile& file : files)
    job.steps.push_back(
        [this, temporary = file.path + ".tmp", path = file.path](Job&) { return disk_->rename(temporary, path); });
  for (const NewFile& file : files)
    job.steps.push_back([this, folder = parent_of(file.path)](Job&) { return disk_->sync_directory(folder); });
  job.done = [answer = std::move(promise)](IoStatus status) mutable { answer.complete(status); };
  enqueue(std::move(job));
  return std::move(future);
}

// Children first; the steps take the place of the one that runs.
void SimFileSystem::add_removals(Job& job, const std::string& path) {
  job.steps.push_front([this, path](Job&) { return disk_->remove(path); });
  const auto entries = disk_->list(path);
  if (!entries.has_value()) return;
  for (auto entry = entries->rbegin(); entry != entries->rend(); ++entry) {
    const std::string child = path + "/" + entry->name;
    if (entry->is_directory) {
      job.steps.push_front([this, child](Job& self) {
        add_removals(self, child);
        return IoStatus{};
      });
    } else {
      job.steps.push_front([this, child](Job&) { return disk_->remove(child); });
    }
  }
}

Future<IoStatus> SimFileSystem::remove_tree(std::string path) {
  auto [promise, future] = reactor_->make_future<IoStatus>();
  Job job;
  job.steps.push_back([this, path = std::move(path)](Job& self) {
    add_removals(self, path);
    return IoStatus{};
  });
  job.done = [answer = std::move(promise)](IoStatus status) mutable { answer.complete(status); };
  enqueue(std::move(job));
  return std::move(future);
}

}  // namespace highwater::io::sim
