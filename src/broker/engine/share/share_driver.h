// Drives one share::SharePartition on the core of its partition: loads and writes its state, reads the log for it, runs
// its lock timer, has its dead letters written and wakes the fetches that wait for it. Owned by a ShareLeader; its
// running tasks keep it alive.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/replication/replica_manager/deadlines.h"
#include "broker/engine/share/requests.h"
#include "broker/engine/share/share_metrics.h"
#include "common/foundation/base/log.h"
#include "common/io/wait_group.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

class DeadLetterWriter;
class FetchedBatches;
class Partition;
class PartitionRouter;
class ReplicaManager;
class ShareDriver;
class SharePersister;

// A fetch that waits for any of several share partitions.
class ShareWaiter {
 public:
  virtual void wake() = 0;
  virtual bool is_awake() const = 0;

 protected:
  ~ShareWaiter() = default;
};

class ShareDriverOwner {
 public:
  // The driver serves no more requests. The next fetch creates a new one, which loads the state again.
  virtual void remove(const ShareDriver& driver) = 0;
  virtual bool has_driver(const share_state::Key& key) const = 0;

 protected:
  ~ShareDriverOwner() = default;
};

class ShareDriver final : public std::enable_shared_from_this<ShareDriver>, private Deadline {
 public:
  struct Deps {
    io::Reactor& reactor;
    ReplicaManager& replicas;
    PartitionRouter& partitions;
    SharePersister& persister;
    const metadata::ImageHandle& image;
    DeadLetterWriter& dead_letters;
    Deadlines& deadlines;
    io::TaskGroup& tasks;
    ShareCounters& counters;
    ShareDriverOwner& owner;
    Logger logger;
  };
  ShareDriver(const Deps& deps, share_state::Key key, Epoch leader_epoch);

  const share_state::Key& key() const { return key_; }
  // False if another broker may have led since the state was loaded. The driver has then removed itself.
  bool check_leadership();
  bool is_loaded() const { return state_.has_value() && !is_loading_; }

  // The first member starts the load. Without members the driver removes itself when its writes and dead letters are
  // done, so that a reset of the group's offsets takes effect.
  void join(const ShareCaller& caller);
  // Releases the member's records, unless it has joined again in a later session.
  void leave(const share::Member& member);

  // Does not wait for the load or for records.
  io::Task<ShareFetchOutcome> acquire(const ShareCaller& caller, ShareBudget budget);
  // Completes when the acknowledgements are durable, or have failed without effect.
  io::Future<ShareError> acknowledge(const ShareCaller& caller, const std::vector<share::AckBatch>& batches);

  // Waiters are woken one at a time, the oldest first, for as long as there is something to acquire.
  void add_waiter(ShareWaiter& waiter);
  void remove_waiter(ShareWaiter& waiter);

  SharePartitionSample sample() const;
  // Whether the attempts to write them have been failing for longer than a change of leader takes.
  bool has_stuck_dead_letters() const;

 private:
  struct User {
    share::Holder holder = 0;
    std::uint64_t session = 0;
  };

  // share_driver.cc
  io::Task<void> load(std::shared_ptr<ShareDriver> self);
  io::Task<Result<Offset, api::ErrorCode>> reset_offset(std::int32_t state_epoch);
  void fail_load(api::ErrorCode error);
  void after_change();
  io::Task<void> write(std::shared_ptr<ShareDriver> self);
  void on_deadline() override;
  void retire();
  void configure(const share::GroupSettings& settings);
  share::Holder holder_of(const share::Member& member) const;

  // share_driver_archive.cc
  void update_dead_letter_setting();
  io::Task<void> write_dead_letters(std::shared_ptr<ShareDriver> self);
  io::Task<bool> confirm_state();
  io::Task<void> confirm_for_member(std::shared_ptr<ShareDriver> self);

  // share_driver_read.cc
  Partition* led_partition();
  Offset readable_end(const Partition& partition) const;
  io::Task<api::ErrorCode> read(FetchedBatches& fetched, Offset last, std::size_t memory_bytes);
  void wake_waiters();
  io::Task<void> wait_for_log(std::shared_ptr<ShareDriver> self, Offset end);
  io::Task<void> wait_for_remote(std::shared_ptr<ShareDriver> self);

  const Deps& deps_;
  share_state::Key key_;
  Epoch loaded_epoch_;  // the leader epoch in the coordinator's state
  Epoch seen_epoch_;
  std::int32_t state_epoch_ = 0;
  share::GroupSettings settings_;
  std::optional<share::SharePartition> state_;  // empty until loaded
  std::optional<api::ErrorCode> load_error_;    // for the next fetch
  bool is_loading_ = false;
  bool is_writing_ = false;
  bool is_archiving_ = false;
  bool is_waiting_for_log_ = false;
  bool is_waiting_for_remote_ = false;
  bool is_retired_ = false;
  Instant timer_ = Instant::never();
  std::map<std::string, User, std::less<>> users_;  // by member id
  share::Holder last_holder_ = 0;
  std::vector<io::Promise<ShareError>> unwritten_;  // acknowledgements for the next write
  std::vector<ShareWaiter*> waiters_;
  io::WaitGroup reading_;
  std::size_t record_bytes_ = 0;        // average of the last read
  std::size_t batch_bytes_ = 0;         // likewise
  Offset empty_read_from_ = no_offset;  // the last read found no batch between these two
  Offset empty_read_end_ = no_offset;
  Offset remote_read_from_ = no_offset;  // the last read found that remote storage is being read from here
  std::uint64_t expired_locks_ = 0;
  Offset image_offset_ = no_offset;  // of the metadata that the dead-letter setting comes from
  share::DeadLetterObstacle obstacle_ = share::DeadLetterObstacle::none;
  Instant archiving_progressed_;  // when dead letters last became due or were written
};

}  // namespace highwater::engine
