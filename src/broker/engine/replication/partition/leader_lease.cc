#include "broker/engine/replication/partition/leader_lease.h"

#include <utility>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/machines/liveness/lease_request.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

using liveness::AcksOneTopics;

// Counted in steps, so that a pause of this process does not use up the wait.
constexpr Duration lease_wait_step = Duration::from_ms(50);
constexpr int lease_wait_steps = 40;
// After this time without an acks=1 write, a topic fails over early again.
constexpr Duration acks_one_idle_max = Duration::from_seconds(30);

}  // namespace

io::Task<bool> LeaderLease::wait() {
  for (int step = 0; step < lease_wait_steps && !is_held(); ++step)
    co_await reactor_.sleep_until(reactor_.now() + lease_wait_step);
  co_return is_held();
}

std::shared_ptr<AcksOneTopic> LeaderLease::declare(const Uuid& topic) {
  if (!is_enforced_) return nullptr;
  const bool fits = topics_.size() < AcksOneTopics::ids_max || topics_.contains(topic);
  std::shared_ptr<AcksOneTopic>& declared = topics_[fits ? topic : AcksOneTopics::all];
  if (declared == nullptr) declared = std::make_shared<AcksOneTopic>();
  return declared;
}

template <class Visit>
void LeaderLease::for_each_leader(const Uuid& topic, Visit visit) {
  HostedPartitions::Map& all = partitions_.all();
  for (auto at = all.lower_bound({topic, 0}); at != all.end(); ++at) {
    if (topic != AcksOneTopics::all && at->first.topic_id != topic) break;
    if (at->second.is_online() && at->second.partition->leads()) visit(*at->second.partition);
  }
}

void LeaderLease::expire_idle_topics() {
  std::erase_if(topics_, [this](const auto& entry) {
    AcksOneTopic& topic = *entry.second;
    if (reactor_.now() - topic.last_write < acks_one_idle_max) return false;
    bool is_replicated = true;
    for_each_leader(entry.first, [&](const Partition& partition) {
      if (partition.has_unreplicated_acks()) is_replicated = false;
    });
    topic.last_write = reactor_.now();
    topic.is_expired = is_replicated;
    return is_replicated;
  });
}

std::vector<Uuid> LeaderLease::renew(Instant end, const std::vector<Uuid>& protected_topics) {
  if (HW_PLANTED("leader_without_lease")) return {};
  is_enforced_ = true;
  end_ = end;
  const Instant now = reactor_.precise_now();
  for (const Uuid& id : protected_topics) {
    const bool was_allowed = now < std::exchange(topics_.at(id)->local_acks_until, end);
    if (!was_allowed && is_held()) for_each_leader(id, [](Partition& partition) { partition.on_lease_renewed(); });
  }
  expire_idle_topics();
  std::vector<Uuid> declared;
  for (const auto& [id, topic] : topics_) declared.push_back(id);
  return declared;
}

}  // namespace highwater::engine
