#include "broker/engine/replication/replica_manager/append_waits.h"

#include <algorithm>

#include "broker/engine/replication/partition/partition.h"
#include "broker/engine/replication/replica_manager/append_calls.h"

namespace highwater::engine {
namespace {

constexpr std::size_t recent_waits_max = 4096;

// Boyer and Moore's majority vote, weighted by time.
template <class T>
void vote_for(const T& candidate, Duration time, T& winner, Duration& lead) {
  lead = candidate == winner ? lead + time : lead - time;
  if (lead >= Duration{}) return;
  winner = candidate;
  lead = lead * -1;
}

// Of the followers that lack `offset`, the one that is furthest behind.
NodeId awaited_follower(const replica::Leader& leader, Offset offset) {
  NodeId found = no_node;
  for (const replica::Follower& follower : leader.followers()) {
    if (follower.end() > offset || !leader.in_sync().may_have(follower.id())) continue;
    offset = follower.end();
    found = follower.id();
  }
  // A follower that is about to join the ISR also holds the high watermark back.
  for (const replica::Follower& follower : leader.followers())
    if (found == no_node && follower.end() <= offset) found = follower.id();
  return found;
}

}  // namespace

void AppendWaits::sample(const AppendCall& call, Instant now) {
  if (now - call.started < sample_interval) return;
  const auto part = std::ranges::find_if(call.parts, &AppendCall::Part::open);
  if (part == call.parts.end() || !part->partition->leads()) return;
  const MutexLock lock(mutex_);
  Entry& found = entry({call.options.deadline, call.parts.front().id}, call.started);
  const Duration elapsed = now - std::exchange(found.sampled, now);
  vote_for(part->id, elapsed, found.wait.partition, found.partition_lead);
  if (part->outcome.base_offset == no_offset) return;  // it is being validated
  const Offset offset = part->outcome.base_offset - (call.options.mirror != nullptr ? 1 : 0);
  const replica::Leader& leader = *part->partition->leader();
  if (leader.committed_end() <= offset) {
    found.wait.disk = found.wait.disk + elapsed;
  } else if (const NodeId follower = awaited_follower(leader, offset); follower != no_node) {
    found.wait.replication = found.wait.replication + elapsed;
    vote_for(follower, elapsed, found.wait.follower, found.follower_lead);
  }
}

AppendWaits::Entry& AppendWaits::entry(const Key& key, Instant started) {
  if (const auto known = recent_.find(key); known != recent_.end()) return known->second;
  const auto old = older_.find(key);
  const Entry first = old != older_.end() ? old->second : Entry{{}, started};
  if (recent_.size() >= recent_waits_max) older_ = std::exchange(recent_, {});
  return recent_[key] = first;
}

AppendWait AppendWaits::find(const TopicPartition& partition, Instant deadline) const {
  const MutexLock lock(mutex_);
  const Key key{deadline, partition};
  if (const auto known = recent_.find(key); known != recent_.end()) return known->second.wait;
  const auto old = older_.find(key);
  return old != older_.end() ? old->second.wait : AppendWait{};
}

}  // namespace highwater::engine
