// Files of logs that are open now, at most so many per core. A PooledFile is a path that is opened when it is needed
// and may be closed while nobody uses it, so that a hundred thousand partitions do not need as many descriptors.
// One OpenFiles per core; it outlives its PooledFiles.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/files/scan_memory.h"
#include "common/io/file.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

class PooledFile;

class OpenFiles {
 public:
  // `limit` may be exceeded only by files that are all in use at the same time. Without `scans`, no scan waits.
  OpenFiles(io::Reactor& reactor, std::size_t limit, ScanMemory* scans = nullptr)
      : reactor_(reactor), files_(reactor.files()), limit_(limit), scans_(scans) {}
  ~OpenFiles();
  OpenFiles(const OpenFiles&) = delete;
  OpenFiles& operator=(const OpenFiles&) = delete;

  io::FileSystem& file_system() { return files_; }
  std::size_t open_count() const { return open_; }

  // A sweep closes the files that were not used since the sweep before began. Those with unsynced writes stay open,
  // because the kernel may forget a failed write-back of a closed file; after `sweeps_before_sync` they are synced.
  static constexpr std::uint32_t sweeps_before_sync = 18;
  void begin_sweep();
  // Looks at up to `count_max` files, and returns whether more are left.
  bool continue_sweep(std::size_t count_max);

  // As those of the file system, but without a descriptor an idle file is closed. If none is idle, they wait for
  // a descriptor, up to 30 s.
  io::Task<io::IoResult<std::unique_ptr<io::File>>> open(std::string path, io::OpenMode mode);
  io::Task<io::IoResult<std::vector<io::DirectoryEntry>>> list(std::string directory);
  io::Task<io::IoResult<Slice>> read_file(std::string path, std::size_t limit);
  io::Task<io::IoStatus> replace_file(std::string path, Slice content);
  io::Task<io::IoStatus> sync_directory(std::string path);
  // Made or emptied, written and synced; its name is not. For names that count for nothing until they are changed.
  io::Task<io::IoStatus> write_file(std::string path, Slice content);

 private:
  friend class PooledFile;
  void opened(PooledFile& file);
  void forget(PooledFile& file);
  void touch(PooledFile& file);
  void close_idle();
  static void evict(PooledFile& file);
  // False when every open file is in use.
  bool close_oldest_idle();
  // Repeats `attempt` while it lacks a descriptor.
  template <class T, class Attempt>
  io::Task<io::IoResult<T>> with_descriptor(Attempt attempt);

  io::Reactor& reactor_;
  io::FileSystem& files_;
  std::size_t limit_;
  ScanMemory* scans_;
  std::size_t open_ = 0;
  PooledFile* oldest_ = nullptr;
  PooledFile* newest_ = nullptr;
  PooledFile* next_swept_ = nullptr;
  std::uint32_t sweep_ = 0;
};

class PooledFile {
 public:
  PooledFile(OpenFiles& pool, std::string path) : pool_(pool), path_(std::move(path)) {}
  ~PooledFile();
  PooledFile(const PooledFile&) = delete;
  PooledFile& operator=(const PooledFile&) = delete;

  // Keeps the file open while it lives; the PooledFile must outlive it.
  class Use {
   public:
    explicit Use(PooledFile& file) : file_(&file) { ++file.uses_; }
    Use(Use&& other) noexcept : file_(std::exchange(other.file_, nullptr)) {}
    Use& operator=(Use&& other) noexcept {
      std::swap(file_, other.file_);
      return *this;
    }
    ~Use() {
      if (file_ != nullptr) --file_->uses_;
    }
    io::File* operator->() const { return file_->file_.get(); }
    io::File& operator*() const { return *file_->file_; }

   private:
    PooledFile* file_;
  };

  // Opens it when it is not open; `mode` counts only then. IoError::too_many_files says nothing about this file.
  // A file that may not be written is opened for reading: a closed segment shares its mode with its links in a backup.
  io::Task<io::IoResult<Use>> use(io::OpenMode mode = io::OpenMode::read_write);

  // For a buffer that is filled from this file. Reserve before use(), and hold no other lease.
  io::Future<io::MemoryPool::Lease> reserve_buffer(std::size_t bytes) {
    if (pool_.scans_ == nullptr) return io::Future<io::MemoryPool::Lease>::ready({});
    return pool_.scans_->reserve(path_, bytes);
  }

  const std::string& path() const { return path_; }
  bool in_use() const { return uses_ != 0; }
  // As of the last opening. truncate_segment() replaces such a file by one that can be written.
  bool is_write_protected() const { return is_write_protected_; }
  // Null if it is closed. Not to be kept across a wait.
  io::File* if_open() const { return file_.get(); }
  // Some read may have gone to the disk, so a cached page need not be one that this process wrote.
  void note_disk_read() { had_disk_read_ = true; }
  bool had_disk_read() const { return had_disk_read_; }
  // The same file, open already under a name that it is about to lose. It must not be closed before it has its own.
  Use adopt(std::unique_ptr<io::File> file);
  // For a file that is written without a sync at once. A sweep calls this before it closes the file: it returns whether
  // all writes are synced, and if they are not, begins a sync that is due.
  enum class Sync : std::uint8_t { not_due, due };
  using SyncCheck = std::function<bool(Sync)>;
  void set_sync_check(SyncCheck check) { sync_check_ = std::move(check); }
  // Whether the limit has closed it with unsynced writes since the last call. Their next sync then proves nothing.
  bool take_unsynced_close() { return std::exchange(was_closed_unsynced_, false); }
  // Closes it if it is open; nobody may be using it.
  void close();

 private:
  friend class OpenFiles;

  OpenFiles& pool_;
  std::string path_;
  std::unique_ptr<io::File> file_;
  bool is_write_protected_ = false;
  bool had_disk_read_ = false;
  bool was_closed_unsynced_ = false;
  std::uint32_t used_in_sweep_ = 0;  // never falls from the oldest file to the newest
  SyncCheck sync_check_;
  std::size_t uses_ = 0;
  PooledFile* older_ = nullptr;
  PooledFile* newer_ = nullptr;
};

// As PooledFile::use(), but a lack of descriptors is retried without a limit: for what must not be given up.
io::Task<io::IoResult<PooledFile::Use>> use_with_retry(io::Reactor& reactor, PooledFile& file);

}  // namespace highwater::engine
