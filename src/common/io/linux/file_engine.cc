#include "common/io/linux/file_engine.h"

#include <fcntl.h>

#include "common/io/write_back.h"

namespace highwater::io {

namespace {

// Each keeps a descriptor open.
constexpr std::size_t write_backs_max = 32;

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

FileEngine::FileEngine(Poller& poller, Inbox& inbox, ReadyQueue& ready, Background& worker, const LinuxOptions& options)
    : ready_(&ready),
      limit_(options.file_queue_limit),
      thread_(inbox, "hw-files", options.file_queue_limit),
      durable_thread_(inbox, "hw-journal", options.file_queue_limit),
      write_back_thread_(inbox, "hw-write-back", write_backs_max),
      worker_(&worker),
      syncs_(inbox, [this](std::unique_ptr<FileOperation> operation) { carry_out(std::move(operation)); }),
      groups_(inbox, [this](std::unique_ptr<FileOperation> operation) { carry_out(std::move(operation)); }) {
  if (options.file_engine == FileEngineKind::thread) return;
  ring_ = Ring::probe(poller, [this](std::unique_ptr<FileOperation> operation) {
    // The kernel had a reason to decline it that blocking calls do not have; a full queue is no reason to lose it.
    if (!thread_.full()) return thread_.submit(std::move(operation));
    operation->run();
    operation->finish();
  });
}

bool FileEngine::is_full() {
  const bool full =
      ring_ != nullptr ? ring_->under_way() + syncs_.waiting() >= limit_ : thread_.full() || syncs_.waiting() >= limit_;
  if (full) ++refused_;
  return full;
}

bool FileEngine::start(std::unique_ptr<FileOperation> operation) {
  if (is_full()) return false;
  carry_out(std::move(operation));
  return true;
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
  if (worker_->full()) return start(std::move(operation));
  if (is_full()) return false;
  worker_->submit(std::make_unique<CachedFirst>(*this, std::move(operation)));
  return true;
}

void FileEngine::carry_out(std::unique_ptr<FileOperation> operation) {
  if (ring_ != nullptr) {
    ring_->start(std::move(operation));
  } else if (operation->is_durable_write() && !durable_thread_.full()) {
    durable_thread_.submit(std::move(operation));
  } else if (!thread_.full()) {
    thread_.submit(std::move(operation));
  } else {
    operation->run();
    operation->finish();
  }
}

}  // namespace highwater::io
