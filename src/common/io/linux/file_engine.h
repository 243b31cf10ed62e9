// Carries out the file operations of one core on one volume, and counts what it refuses. The file thread does
// everything that has a path. Reads, syncs and ordinary writes go to a ring if there is one, or else to a thread pool,
// and overlap either way. Beside other volumes it is isolated: it uses neither a ring nor the reactor's worker, which
// all volumes would share (docs/dev/decisions/0002).
#pragma once

#include <memory>

#include "common/io/linux/background.h"
#include "common/io/linux/file_operation.h"
#include "common/io/linux/group_syncs.h"
#include "common/io/linux/job_pool.h"
#include "common/io/linux/linux_reactor.h"
#include "common/io/linux/read_threads.h"
#include "common/io/linux/ring.h"
#include "common/io/linux/sent_file.h"
#include "common/io/linux/shared_syncs.h"
#include "common/io/linux/small_writes.h"
#include "common/io/linux/volumes.h"

namespace highwater::io {

class FileEngine {
 public:
  struct Deps {
    Reactor& reactor;
    Poller& poller;
    Inbox& inbox;
    Background& worker;
    StandbyThread& standby;
  };
  // `options` must have a volume table.
  FileEngine(const Deps& deps, const LinuxOptions& options, LoopAccess access, std::size_t volume_number);

  std::size_t volume_number() const { return volume_number_; }  // the same on every core
  LoopAccess access() const { return access_; }
  FileEngineKind kind() const { return ring_ != nullptr ? FileEngineKind::io_uring : FileEngineKind::thread; }
  ReadyQueue& ready() { return *ready_; }
  Background& thread() { return thread_; }
  ReadThreads& read_threads() { return read_threads_; }
  SentFiles& sent_files() { return sent_files_; }

  // False, and the operation gone, when there are too many under way.
  bool start(std::unique_ptr<FileOperation> operation);
  void write_small(std::unique_ptr<WriteOperation> operation) { small_writes_.add(std::move(operation)); }
  bool sync(std::unique_ptr<SyncOperation> operation);
  void sync_in_group(std::unique_ptr<SyncOperation> operation, SyncKind kind) {
    groups_.add(std::move(operation), kind);
  }
  // Does nothing while many wait already.
  void start_write_back(std::shared_ptr<OpenFile> file, std::uint64_t end);
  // The worker takes what the page cache holds, and the rest is started as any other operation.
  bool read_on_worker(std::unique_ptr<ReadOperation> operation);
  template <class T>
  Future<IoResult<T>> call(std::move_only_function<IoResult<T>()> work) {
    if (thread_.full()) ++refused_;
    return thread_.call<IoResult<T>>(*ready_, std::move(work), std::unexpected(IoError::other));
  }
  // To be called at the end of a turn; false when it has to be called again soon.
  bool submit() {
    syncs_.begin();
    groups_.begin();
    return ring_ == nullptr || ring_->submit();
  }
  // Finishes everything; what is closed later is closed on the spot.
  void stop() {
    small_writes_.stop();
    syncs_.stop();
    groups_.stop();
    ring_.reset();
    read_threads_.stop();
    pool_.stop();
    durable_pool_.stop();
    write_back_thread_.stop();
    thread_.stop();
  }
  void refuse() { ++refused_; }
  // For the jobs of thread() only.
  Volumes& volumes() { return volumes_; }
  std::uint64_t file_jobs() const { return thread_.submitted(); }
  std::uint64_t refused() const { return refused_; }
  std::uint64_t whole_syncs() const { return syncs_.together(); }
  std::uint64_t ring_operations() const { return ring_ != nullptr ? ring_->started() : 0; }

 private:
  class CachedFirst;

  bool is_full();
  void carry_out(std::unique_ptr<FileOperation> operation);

  ReadyQueue* ready_;
  std::size_t volume_number_;
  std::size_t limit_;
  LoopAccess access_;
  bool is_isolated_;
  Background thread_;
  JobPool pool_;
  SmallWrites small_writes_;
  // For the durable writes that no ring takes: those through the page cache, and those that a probe must follow.
  JobPool durable_pool_;
  ReadThreads read_threads_;
  Background write_back_thread_;
  Background* worker_;
  std::unique_ptr<Ring> ring_;
  Volumes volumes_;
  SharedSyncs syncs_;
  GroupSyncs groups_;
  SentFiles sent_files_;
  std::uint64_t refused_ = 0;
};

}  // namespace highwater::io
