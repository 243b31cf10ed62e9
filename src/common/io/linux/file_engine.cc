#include "common/io/linux/file_engine.h"

#include <fcntl.h>

#include <utility>

#include "common/io/write_back.h"

namespace highwater::io {

namespace {

// Each keeps a descriptor open.
constexpr std::size_t write_backs_max = 32;
constexpr std::size_t pool_threads_max = 16;
constexpr std::size_t durable_threads_max = 2;  // a journal writes one file and prepares the next

class WriteBatch final : public Job {
 public:
  explicit WriteBatch(std::vector<std::unique_ptr<WriteOperation>> writes) : writes_(std::move(writes)) {}
  void run() override {
    for (const auto& write : writes_) write->run();
  }
  void finish() override {
    for (const auto& write : writes_) write->finish();
  }

 private:
  std::vector<std::unique_ptr<WriteOperation>> writes_;
};

class WriteBackJob final : public Job {
 public:
  WriteBackJob(std::shared_ptr<OpenFile> file, std::uint64_t end) : file_(std::move(file)), end_(end) {}
  // The flags that wait would take the report of a failed write from the next sync.
  void run() override { ::sync_file_range(file_->fd(), 0, static_cast<off_t>(end_), SYNC_FILE_RANGE_WRITE); }
  void finish() override {}

 private:
  std::shared_ptr<OpenFile> file_;
  std::uint64_t end_;
};

}  // namespace

class FileEngine::CachedFirst final : public Job {
 public:
  CachedFirst(FileEngine& engine, std::unique_ptr<ReadOperation> operation)
      : engine_(&engine), operation_(std::move(operation)) {}
  void run() override { is_done_ = operation_->run_cached(); }
  void finish() override {
    if (is_done_) return operation_->finish();
    engine_->carry_out(std::move(operation_));
  }

 private:
  FileEngine* engine_;
  std::unique_ptr<ReadOperation> operation_;
  bool is_done_ = false;
};

FileEngine::FileEngine(Poller& poller, Inbox& inbox, ReadyQueue& ready, Background& worker, const LinuxOptions& options,
                       LoopAccess access)
    : ready_(&ready),
      limit_(options.file_queue_limit),
      access_(access),
      thread_(inbox, "hw-files", options.file_queue_limit),
      pool_(inbox, "hw-disk", pool_threads_max),
      write_pool_(inbox, "hw-writes", 1),
      durable_pool_(inbox, "hw-journal", is_isolated() ? durable_threads_max : 1),
      write_back_thread_(inbox, "hw-write-back", write_backs_max),
      worker_(&worker),
      volumes_(options.volume_table),
      syncs_(inbox, [this](std::unique_ptr<FileOperation> operation) { carry_out(std::move(operation)); }),
      groups_(inbox, [this](std::unique_ptr<FileOperation> operation) { carry_out(std::move(operation)); }) {
  if (options.file_engine == FileEngineKind::thread || is_isolated()) return;
  ring_ = Ring::probe(poller, [this](std::unique_ptr<FileOperation> operation) { pool_.submit(std::move(operation)); });
}

bool FileEngine::is_full() {
  const std::size_t queued =
      syncs_.waiting() + pool_.under_way() + durable_pool_.under_way() + write_pool_.under_way() + small_writes_.size();
  const bool full = ring_ != nullptr ? ring_->under_way() + queued >= limit_ : thread_.full() || queued >= limit_;
  if (full) ++refused_;
  return full;
}

bool FileEngine::start(std::unique_ptr<FileOperation> operation) {
  if (is_full()) return false;
  carry_out(std::move(operation));
  return true;
}

bool FileEngine::write_small(std::unique_ptr<WriteOperation> operation) {
  if (is_full()) return false;
  small_writes_.push_back(std::move(operation));
  return true;
}

void FileEngine::submit_small_writes() {
  if (!small_writes_.empty()) write_pool_.submit(std::make_unique<WriteBatch>(std::exchange(small_writes_, {})));
}

bool FileEngine::sync(std::unique_ptr<SyncOperation> operation) {
  if (is_full()) return false;
  syncs_.add(std::move(operation));
  return true;
}

void FileEngine::start_write_back(std::shared_ptr<OpenFile> file, std::uint64_t end) {
  if (end == whole_file) {
    groups_.hurry(file->fd());
    end = 0;
  }
  if (!write_back_thread_.full()) write_back_thread_.submit(std::make_unique<WriteBackJob>(std::move(file), end));
}

bool FileEngine::read_on_worker(std::unique_ptr<ReadOperation> operation) {
  if (is_isolated() || worker_->full()) return start(std::move(operation));
  if (is_full()) return false;
  worker_->submit(std::make_unique<CachedFirst>(*this, std::move(operation)));
  return true;
}

void FileEngine::carry_out(std::unique_ptr<FileOperation> operation) {
  if (ring_ != nullptr) {
    ring_->start(std::move(operation));
  } else if (operation->is_durable_write()) {
    durable_pool_.submit(std::move(operation));
  } else if (is_isolated()) {
    pool_.submit(std::move(operation));
  } else {
    thread_.submit(std::move(operation));
  }
}

}  // namespace highwater::io
