#include "broker/engine/log/storage/files/open_files.h"

#include "common/foundation/base/check.h"

namespace highwater::engine {

namespace {

constexpr Duration descriptor_pause = Duration::from_ms(10);
// Bounded, because those who wait may hold the descriptors themselves.
constexpr int descriptor_pauses_max = 3000;

}  // namespace

OpenFiles::~OpenFiles() { HW_CHECK(open_ == 0); }

void OpenFiles::opened(PooledFile& file) {
  ++open_;
  file.used_in_sweep_ = sweep_;
  file.older_ = newest_;
  (newest_ == nullptr ? oldest_ : newest_->newer_) = &file;
  newest_ = &file;
  close_idle();
}

void OpenFiles::forget(PooledFile& file) {
  --open_;
  if (next_swept_ == &file) next_swept_ = file.newer_;
  (file.older_ == nullptr ? oldest_ : file.older_->newer_) = file.newer_;
  (file.newer_ == nullptr ? newest_ : file.newer_->older_) = file.older_;
  file.older_ = file.newer_ = nullptr;
}

void OpenFiles::touch(PooledFile& file) {
  file.used_in_sweep_ = sweep_;
  if (newest_ == &file) return;
  forget(file);
  opened(file);
}

void OpenFiles::evict(PooledFile& file) {
  if (file.sync_check_ && !file.sync_check_(PooledFile::Sync::not_due)) file.was_closed_unsynced_ = true;
  file.close();
}

void OpenFiles::close_idle() {
  for (PooledFile* file = oldest_; file != nullptr && open_ > limit_;) {
    PooledFile* next = file->newer_;
    // The newest is the one that is being opened for somebody.
    if (file->uses_ == 0 && file != newest_) evict(*file);
    file = next;
  }
}

void OpenFiles::begin_sweep() {
  ++sweep_;
  next_swept_ = oldest_;
}

bool OpenFiles::continue_sweep(std::size_t count_max) {
  for (std::size_t count = 0; count < count_max; ++count) {
    if (next_swept_ == nullptr || sweep_ - next_swept_->used_in_sweep_ <= 1) return false;
    PooledFile& file = *std::exchange(next_swept_, next_swept_->newer_);
    if (file.in_use()) continue;
    const bool is_due = sweep_ - file.used_in_sweep_ > sweeps_before_sync;
    if (file.sync_check_ && !file.sync_check_(is_due ? PooledFile::Sync::due : PooledFile::Sync::not_due)) continue;
    file.close();
  }
  return true;
}

bool OpenFiles::close_oldest_idle() {
  for (PooledFile* file = oldest_; file != nullptr; file = file->newer_) {
    if (file->uses_ != 0) continue;
    evict(*file);
    return true;
  }
  return false;
}

template <class T, class Attempt>
io::Task<io::IoResult<T>> OpenFiles::with_descriptor(Attempt attempt) {
  for (int pauses = 0;;) {
    auto result = co_await attempt();
    if (result.has_value() || result.error() != io::IoError::too_many_files) co_return result;
    if (close_oldest_idle()) continue;
    if (++pauses > descriptor_pauses_max) co_return result;
    co_await reactor_.sleep_until(reactor_.now() + descriptor_pause);
  }
}

io::Task<io::IoResult<std::unique_ptr<io::File>>> OpenFiles::open(std::string path, io::OpenMode mode) {
  return with_descriptor<std::unique_ptr<io::File>>(
      [this, name = std::move(path), mode] { return files_.open(name, mode); });
}

io::Task<io::IoResult<std::vector<io::DirectoryEntry>>> OpenFiles::list(std::string directory) {
  return with_descriptor<std::vector<io::DirectoryEntry>>(
      [this, name = std::move(directory)] { return files_.list(name); });
}

io::Task<io::IoResult<Slice>> OpenFiles::read_file(std::string path, std::size_t limit) {
  return with_descriptor<Slice>([this, name = std::move(path), limit] { return files_.read_file(name, limit); });
}

io::Task<io::IoStatus> OpenFiles::replace_file(std::string path, Slice content) {
  return with_descriptor<void>(
      [this, name = std::move(path), bytes = std::move(content)] { return files_.replace_file(name, bytes); });
}

io::Task<io::IoStatus> OpenFiles::sync_directory(std::string path) {
  return with_descriptor<void>([this, name = std::move(path)] { return files_.sync_directory(name); });
}

io::Task<io::IoStatus> OpenFiles::write_file(std::string path, Slice content) {
  auto file = co_await open(std::move(path), io::OpenMode::create_truncate);
  if (!file.has_value()) co_return std::unexpected(file.error());
  if (!content.empty()) {
    std::vector<Slice> slices;
    slices.push_back(std::move(content));
    auto wrote = co_await (*file)->write(0, std::move(slices));
    if (!wrote.has_value()) co_return wrote;
  }
  auto synced = co_await (*file)->sync(io::SyncKind::data_and_metadata);
  co_return synced;
}

PooledFile::~PooledFile() {
  // A killed reader leaves its count behind only with the whole node; nobody may use the file after this.
  uses_ = 0;
  close();
}

void PooledFile::close() {
  if (file_ == nullptr) return;
  HW_CHECK(uses_ == 0);
  pool_.forget(*this);
  file_.reset();
  note_disk_read();  // by the next open, the path may name another file
}

PooledFile::Use PooledFile::adopt(std::unique_ptr<io::File> file) {
  HW_CHECK(file_ == nullptr);
  file_ = std::move(file);
  pool_.opened(*this);
  return Use(*this);
}

io::Task<io::IoResult<PooledFile::Use>> PooledFile::use(io::OpenMode mode) {
  if (file_ == nullptr) {
    auto opened = co_await pool_.open(path_, mode);
    const bool is_protected =
        mode == io::OpenMode::read_write && !opened.has_value() && opened.error() == io::IoError::permission;
    if (is_protected) opened = co_await pool_.open(path_, io::OpenMode::read);
    if (!opened.has_value()) co_return std::unexpected(opened.error());
    // Somebody else may have opened it meanwhile; one descriptor is enough.
    if (file_ == nullptr) {
      file_ = std::move(*opened);
      is_write_protected_ = is_protected;
      pool_.opened(*this);
    }
  } else {
    pool_.touch(*this);
  }
  co_return Use(*this);
}

io::Task<io::IoResult<PooledFile::Use>> use_with_retry(io::Reactor& reactor, PooledFile& file) {
  auto use = co_await file.use();
  while (!use.has_value() && use.error() == io::IoError::too_many_files) {
    co_await reactor.sleep_until(reactor.now() + descriptor_pause);
    use = co_await file.use();
  }
  co_return use;
}

}  // namespace highwater::engine
