// The share partitions whose partitions one core leads. Other cores call it through SharePartitions.
// Kafka: SharePartitionManager.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "broker/engine/routing/cores.h"
#include "broker/engine/share/dead_letter_writer.h"
#include "broker/engine/share/share_driver.h"

namespace highwater::engine {

class ShareLeader final : private ShareDriverOwner {
 public:
  struct Deps {
    io::Reactor& reactor;
    ReplicaManager& replicas;
    PartitionRouter& partitions;
    SharePersister& persister;
    const metadata::ImageHandle& image;
    DeadLetterTopics& dead_letter_topics;
    Logger logger;
  };
  // Orders keys, and finds them without a copy of the group id.
  struct KeyOrder {
    using is_transparent = void;
    template <class Left, class Right>
    bool operator()(const Left& left, const Right& right) const {
      const auto order = left.group <=> right.group;
      return order != 0 ? order < 0 : left.partition < right.partition;
    }
  };
  using Drivers = std::map<share_state::Key, std::shared_ptr<ShareDriver>, KeyOrder>;
  // The core of a waiting fetch, and its number there.
  using WatchId = std::pair<CoreIndex, std::uint64_t>;
  struct Watched {
    TopicPartition partition;
    bool awaits_load = false;
  };

  explicit ShareLeader(const Deps& deps);
  ~ShareLeader();

  // Outcome i belongs to part i. The partitions spend the budget in their order.
  void acquire(ShareCaller caller, std::vector<TopicPartition> parts, ShareBudget budget,
               Reply<std::vector<ShareFetchOutcome>> reply);
  void acknowledge(const ShareCaller& caller, std::vector<ShareAcks> parts, Reply<std::vector<ShareError>> reply);
  void leave(const share::Member& member);

  // Calls `on_ready` at most once, when acquire() has something to return. No other fetch is woken for these partitions
  // until unwatch(). The end of a load also counts, even before this call, for parts whose last outcome awaited it.
  void watch(WatchId id, const ShareCaller& caller, const std::vector<Watched>& parts,
             std::move_only_function<void()> on_ready);
  void unwatch(WatchId id);

  ShareCounters& counters() { return counters_; }
  const ShareCounters& counters() const { return counters_; }
  const Drivers& drivers() const { return drivers_; }

 private:
  struct Watch;

  void remove(const ShareDriver& driver) override { drivers_.erase(driver.key()); }
  bool has_driver(const share_state::Key& key) const override { return drivers_.contains(key); }
  // The driver, or null if this broker leads the partition without one.
  Result<std::shared_ptr<ShareDriver>, api::ErrorCode> find(const share::Member& member, const TopicPartition& id);
  // Creates the driver if necessary. Null if the session has ended.
  Result<std::shared_ptr<ShareDriver>, api::ErrorCode> join(const ShareCaller& caller, const TopicPartition& id);
  io::Task<void> acquire_each(ShareCaller caller, std::vector<TopicPartition> parts, ShareBudget budget,
                              Reply<std::vector<ShareFetchOutcome>> reply);
  io::Task<void> await_writes(std::vector<ShareAcks> parts, std::vector<io::Future<ShareError>> writes,
                              Reply<std::vector<ShareError>> reply);

  ShareCounters counters_;
  Deadlines deadlines_;
  DeadLetterWriter dead_letters_;
  ShareDriver::Deps deps_;
  Drivers drivers_;
  std::map<WatchId, std::unique_ptr<Watch>> watches_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
