#include "common/io/linux/file_engine.h"

#include <fcntl.h>

#include <utility>

#include "common/io/write_back.h"

namespace highwater::io {

namespace {

// Each keeps a descriptor open.
constexpr std::size_t write_backs_max = 32;
constexpr std::size_t pool_threads_max = 16;
constexpr std::size_t durable_threads_max = 8;  // each journal writes one file and prepares the next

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

FileEngine::FileEngine(const Deps& deps, const LinuxOptions& options, LoopAccess access, std::size_t volume_number)
    : ready_(&deps.reactor.ready()),
      volume_number_(volume_number),
      limit_(options.file_queue_limit),
      access_(access),
      is_isolated_(options.volume_table->access().size() > 1),
      thread_(deps.inbox, "hw-files", options.file_queue_limit),
      pool_(deps.inbox, "hw-disk", pool_threads_max),
      small_writes_(deps.reactor, deps.inbox, access == LoopAccess::guarded ? &deps.standby : nullptr,
                    [this] {
                      if (ring_ != nullptr) ring_->submit();
                    }),
      durable_pool_(deps.inbox, "hw-journal", durable_threads_max),
      read_threads_(deps.inbox),
      write_back_thread_(deps.inbox, "hw-write-back", write_backs_max),
      worker_(&deps.worker),
      volumes_(options.volume_table),
      syncs_(deps.inbox, [this](std::unique_ptr<FileOperation> operation) { carry_out(std::move(operation)); }),
      groups_(deps.inbox, [this](std::unique_ptr<FileOperation> operation) { carry_out(std::move(operation)); }) {
  if (options.file_engine == FileEngineKind::thread || is_isolated_) return;
  ring_ = Ring::probe(deps.poller,
                      [this](std::unique_ptr<FileOperation> operation) { pool_.submit(std::move(operation)); });
}

bool FileEngine::is_full() {
  const std::size_t queued = syncs_.waiting() + pool_.under_way() + durable_pool_.under_way();
  const bool full = ring_ != nullptr ? ring_->under_way() + queued >= limit_ : thread_.full() || queued >= limit_;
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
  if (is_isolated_ || worker_->full()) return start(std::move(operation));
  if (is_full()) return false;
  worker_->submit(std::make_unique<CachedFirst>(*this, std::move(operation)));
  return true;
}

void FileEngine::carry_out(std::unique_ptr<FileOperation> operation) {
  const FileOperation::Kind kind = operation->kind();
  if (kind == FileOperation::Kind::durable_write || (kind == FileOperation::Kind::direct_durable_write && !ring_)) {
    durable_pool_.submit(std::move(operation));
  } else if (ring_ != nullptr) {
    ring_->start(std::move(operation));
  } else {
    pool_.submit(std::move(operation));
  }
}

}  // namespace highwater::io
