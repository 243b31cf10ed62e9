// Drives the scheduler of a log directory (broker/machines/disk). The cores share it behind a mutex, and each has a
// DiskQueue for its own logs. Without a backlog, a core takes the mutex at most once in 10 ms.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "broker/engine/log/storage/disk/disk_activity.h"
#include "broker/machines/disk/scheduler.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

class SharedScheduler {
 public:
  // From highwater.large.write.bytes.
  explicit SharedScheduler(std::uint64_t large_write_bytes)
      : sizes_(disk::Sizes::with_large_writes(large_write_bytes)), scheduler_(sizes_) {}

 private:
  friend class DiskQueue;

  const disk::Sizes sizes_;
  std::mutex mutex_;
  disk::Scheduler scheduler_;
  std::vector<DiskQueue*> queues_;  // by owner; null when destroyed
};

class DiskQueue final : private io::TurnEndHook {
 public:
  // A log's place in the queue, and then in a round, which lasts until all its tickets are destroyed.
  class Ticket {
   public:
    Ticket(DiskQueue& queue, std::uint64_t bytes);
    ~Ticket();
    Ticket(const Ticket&) = delete;
    Ticket& operator=(const Ticket&) = delete;

    // Call it once, in the turn of the construction.
    io::Future<disk::Route> wait();
    bool is_waiting() const { return granted_.pending(); }
    void resize(std::uint64_t bytes);

   private:
    friend class DiskQueue;

    DiskQueue& queue_;
    disk::WriteId id_ = 0;
    io::Promise<disk::Route> granted_;
  };

  DiskQueue(io::Reactor& reactor, std::shared_ptr<SharedScheduler> shared);
  ~DiskQueue();

  bool has_backlog() const { return has_backlog_; }
  // From this size on, a write needs a ticket now.
  std::uint64_t scheduled_bytes() const { return has_backlog_ ? shared_->sizes_.scheduled() : UINT64_MAX; }
  void note_durable(std::uint64_t bytes, Duration latency);
  void note_written_back(std::uint64_t bytes) { finished_.written_back_bytes += static_cast<double>(bytes); }
  io::Future<io::Done> admit_background(std::uint64_t bytes);

 private:
  void at_turn_end() override;
  void send_grants(const std::vector<disk::Grant>& grants);
  void receive(const std::vector<disk::Grant>& grants);
  io::Task<void> ask_again_at(Instant due);

  io::Reactor& reactor_;
  std::shared_ptr<SharedScheduler> shared_;
  std::shared_ptr<DiskQueue*> self_ = std::make_shared<DiskQueue*>(this);  // for posts, which may outlive this
  std::size_t owner_ = 0;
  bool has_backlog_ = false;
  disk::Finished finished_;  // not reported yet
  Instant report_at_;
  Instant timer_ = Instant::never();
  std::map<disk::WriteId, Ticket*> waiting_;
  io::TaskGroup tasks_;  // last, so that tasks are destroyed first
};

// Ready when compaction, a move or a scrub may transfer `bytes`: at once, unless the disk has a backlog.
inline io::Future<io::Done> admit_background(const DiskActivity& disk, std::uint64_t bytes) {
  return disk.queue == nullptr ? io::Future<io::Done>::ready({}) : disk.queue->admit_background(bytes);
}

}  // namespace highwater::engine
