// How fast throttled partitions are copied, so that moving replicas leaves room for everything else (KIP-73). Each core
// has one throttle for what it gives as a leader and one for what it takes as a follower; those of all cores
// record in one account. In-sync followers are never held back, and yet counted. Kafka: ReplicationQuotaManager,
// ReplicaManager.shouldLeaderThrottle.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include "broker/machines/quota/sampled_rate.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/uuid.h"

namespace highwater::quota {

// Of one topic, on one broker.
struct ThrottledPartitions {
  bool all = false;
  std::set<std::int32_t> some;
};

// From `*`, or a list of partition:broker; what is neither throttles nothing.
ThrottledPartitions throttled_on(std::string_view replicas, NodeId broker);

// The bytes that throttles have let pass. To share one between threads, override every method with a lock.
class ThrottleAccount {
 public:
  virtual ~ThrottleAccount() = default;
  virtual void set_window(Window window) { copied_ = SampledRate(window); }
  virtual void record(std::size_t bytes, Instant now) { copied_.record(static_cast<double>(bytes), now); }
  virtual double per_second(Instant now) { return copied_.per_second(now); }
  virtual Duration above(double rate, Instant now) { return copied_.above(rate, now); }

 private:
  SampledRate copied_;
};

class ReplicationThrottle {
 public:
  static constexpr double unlimited = std::numeric_limits<double>::infinity();

  void set_rate(double bytes_per_second) { rate_ = bytes_per_second; }
  double rate() const { return rate_; }
  // The rate then limits the sum of all throttles with that account.
  void set_account(std::shared_ptr<ThrottleAccount> account) { account_ = std::move(account); }
  // Forgets what was recorded.
  void set_window(Window window) { account_->set_window(window); }
  void set_topic(const Uuid& topic, ThrottledPartitions partitions);

  bool covers(const TopicPartition& partition) const;
  // Whoever is held back looks again later: the rate falls with time.
  bool is_exceeded(Instant now) { return rate_ != unlimited && account_->per_second(now) > rate_; }
  // How long nothing may be copied; 0: something may.
  Duration pause(Instant now) { return rate_ == unlimited ? Duration{} : account_->above(rate_, now); }
  void record(std::size_t bytes, Instant now) { account_->record(bytes, now); }

 private:
  double rate_ = unlimited;
  std::map<Uuid, ThrottledPartitions> topics_;
  std::shared_ptr<ThrottleAccount> account_ = std::make_shared<ThrottleAccount>();
};

}  // namespace highwater::quota
