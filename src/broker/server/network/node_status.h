// What a node reports to `highwater status` and /readyz beside the state of its logs. One per node, shared by its
// cores.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/mutex.h"
#include "common/foundation/base/time.h"
#include "common/foundation/base/uuid.h"

namespace highwater::server {

// As of the node's start. Unknown in the simulator.
struct HostFacts {
  std::int64_t open_files_max = -1;
  std::int64_t memory_bytes = -1;
  std::map<std::string, std::string> file_systems;  // by log directory
  // Changes: the largest part of five seconds in the last minute for which a CPU quota stopped the process.
  std::shared_ptr<std::atomic<int>> throttled_percent = std::make_shared<std::atomic<int>>(0);
};

class NodeStatus {
 public:
  explicit NodeStatus(HostFacts host) : host_(std::move(host)) {}

  const HostFacts& host() const { return host_; }

  // A client needed this topic of a coordinator, and there were too few brokers for its replicas.
  void note_refused_topic(const std::string& topic, Instant now) {
    const MutexLock lock(mutex_);
    refused_topics_[topic] = now;
  }
  // With the time of the last refusal.
  std::map<std::string, Instant> refused_topics() const {
    const MutexLock lock(mutex_);
    return refused_topics_;
  }

  struct Fencing {
    NodeId broker;
    Instant time;
  };
  // That broker was fenced without a clean stop.
  void note_fencing(NodeId broker, Instant now) {
    const MutexLock lock(mutex_);
    if (fencings_.size() == fencings_max) fencings_.pop_front();
    fencings_.push_back({broker, now});
  }
  // Oldest first.
  std::deque<Fencing> fencings() const {
    const MutexLock lock(mutex_);
    return fencings_;
  }

  // Of this node's place in its cluster.
  struct Membership {
    Uuid metadata_directory;
    std::string quorum_trouble;  // for people; empty if there is none
    bool is_id_in_use = false;   // so the broker cannot register
    // Addresses of listed controllers that are in another quorum with this cluster's id, and with another id.
    std::vector<std::string> other_quorums;
    std::vector<std::string> other_clusters;
  };
  void update_membership(const auto& change) {
    const MutexLock lock(mutex_);
    change(membership_);
  }
  Membership membership() const {
    const MutexLock lock(mutex_);
    return membership_;
  }

 private:
  static constexpr std::size_t fencings_max = 4096;

  const HostFacts host_;
  mutable Mutex mutex_;
  std::map<std::string, Instant> refused_topics_ HW_GUARDED_BY(mutex_);  // at most the three internal topics
  std::deque<Fencing> fencings_ HW_GUARDED_BY(mutex_);
  Membership membership_ HW_GUARDED_BY(mutex_);
};

}  // namespace highwater::server
