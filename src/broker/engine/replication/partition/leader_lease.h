// One core's copy of the broker's lease (machines/liveness/lease.h), and the topics that take acks=0 or acks=1 writes
// on this core. Until the first renew(), as on a node without early replacement, it restricts nothing.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "common/foundation/base/uuid.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

class HostedPartitions;

// Shared by the partitions of a topic.
struct AcksOneTopic {
  Instant local_acks_until;  // afterwards an acks=1 write waits for the high watermark
  Instant last_write;
  bool is_expired = false;  // the next write must declare the topic again
};

class LeaderLease {
 public:
  LeaderLease(io::Reactor& reactor, HostedPartitions& partitions) : reactor_(reactor), partitions_(partitions) {}

  bool is_held() const { return reactor_.precise_now() < end_; }
  // Waits up to two seconds for the lease, and returns whether it is held.
  io::Task<bool> wait();
  // Call before the first acks=1 write of a leader that has followers. Returns null if nothing is restricted.
  std::shared_ptr<AcksOneTopic> declare(const Uuid& topic);

  // `protected_topics` must be a subset of what the last call returned. Returns the declared topics, ascending.
  std::vector<Uuid> renew(Instant end, const std::vector<Uuid>& protected_topics);

 private:
  template <class Visit>
  void for_each_leader(const Uuid& topic, Visit visit);
  void expire_idle_topics();

  io::Reactor& reactor_;
  HostedPartitions& partitions_;
  bool is_enforced_ = false;
  Instant end_ = Instant::never();
  std::map<Uuid, std::shared_ptr<AcksOneTopic>> topics_;  // at most AcksOneTopics::ids_max, and AcksOneTopics::all
};

}  // namespace highwater::engine
