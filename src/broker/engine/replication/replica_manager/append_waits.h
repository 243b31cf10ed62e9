// What the slow appends of one core have waited for. Open appends are sampled on a timer, so fast ones cost nothing.
// The core that serves the request looks the result up, also only for a slow one, so the mutex is rarely taken.
#pragma once

#include <map>
#include <utility>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/mutex.h"
#include "common/foundation/base/time.h"

namespace highwater::engine {

class AppendCall;

struct AppendWait {
  Duration disk;
  Duration replication;  // after the leader's own disk
  // What took most of the time.
  NodeId follower = no_node;
  TopicPartition partition;
};

class AppendWaits {
 public:
  static constexpr Duration sample_interval = Duration::from_ms(50);

  // Attributes the time since the call's previous sample to what its first open part waits for now.
  void sample(const AppendCall& call, Instant now);
  // On any core. A call is identified by its first partition and its deadline. Zero if it was fast, or long ago.
  AppendWait find(const TopicPartition& partition, Instant deadline) const;

 private:
  using Key = std::pair<Instant, TopicPartition>;
  struct Entry {
    AppendWait wait;
    Instant sampled;
    Duration follower_lead = {};
    Duration partition_lead = {};
  };
  Entry& entry(const Key& key, Instant started) HW_REQUIRES(mutex_);

  mutable Mutex mutex_;
  // A full `recent_` replaces `older_`.
  std::map<Key, Entry> recent_ HW_GUARDED_BY(mutex_);
  std::map<Key, Entry> older_ HW_GUARDED_BY(mutex_);
};

}  // namespace highwater::engine
