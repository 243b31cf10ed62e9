#include "broker/engine/replication/replica_manager/follower_monitor.h"

#include <algorithm>
#include <utility>

namespace highwater::engine {

namespace {

constexpr std::size_t partitions_per_slice = 1000;  // between yields (rule L1)

}  // namespace

FollowerMonitor::FollowerMonitor(io::Reactor& reactor, HostedPartitions& partitions, Options options)
    : reactor_(reactor),
      partitions_(partitions),
      options_(options),
      pulse_(options.silence_max),
      tasks_(reactor.ready()) {
  tasks_.spawn(check_lag());
}

void FollowerMonitor::on_fetch(NodeId broker) {
  pulse_.on_fetch(broker, reactor_.now());
  if (!std::exchange(checks_liveness_, true)) tasks_.spawn(check_liveness());
}

void FollowerMonitor::on_answer(NodeId broker) { pulse_.on_answer(broker, reactor_.now()); }

void FollowerMonitor::add_session(NodeId broker, const std::shared_ptr<SessionWatch>& watch) {
  std::vector<std::weak_ptr<SessionWatch>>& watches = sessions_[broker];
  std::erase_if(watches, [](const std::weak_ptr<SessionWatch>& one) { return one.expired(); });
  watches.emplace_back(watch);
}

void FollowerMonitor::note_session_fetches() {
  const Instant since = std::exchange(sessions_checked_at_, reactor_.now());
  const auto has_fetched = [since](const std::weak_ptr<SessionWatch>& one) {
    const std::shared_ptr<SessionWatch> watch = one.lock();
    return watch != nullptr && watch->has_fetched_since(since);
  };
  for (const auto& [broker, watches] : sessions_) {
    if (std::ranges::none_of(watches, has_fetched)) continue;
    on_fetch(broker);
    on_answer(broker);
  }
}

io::Task<void> FollowerMonitor::check_liveness() {
  for (;;) {
    co_await reactor_.next_tick(replica::Pulse::beat);
    note_session_fetches();
    for (const NodeId silent : pulse_.tick(reactor_.now())) {
      const auto notify = [this, silent](Partition& partition) {
        if (pulse_.is_silent(silent)) partition.note_silence(silent);
      };
      co_await for_each_partition(notify);
    }
  }
}

io::Task<void> FollowerMonitor::check_lag() {
  const Duration pause{options_.lag_max.nanoseconds / 2};
  const auto visit = [](Partition& partition) { partition.check_follower_lag(); };
  for (;;) {
    co_await reactor_.sleep_until(reactor_.now() + pause);
    co_await for_each_partition(visit);
  }
}

// The table may change across a suspension, so iteration resumes by key.
template <class Visit>
io::Task<void> FollowerMonitor::for_each_partition(Visit visit) {
  const HostedPartitions::Map& all = partitions_.all();
  std::size_t visited = 0;
  for (auto at = all.begin(); at != all.end() && !partitions_.is_stopping();) {
    const HostedPartition& hosted = at->second;
    if (hosted.assignment.replicas.size() > 1 && hosted.is_online()) visit(*hosted.partition);
    if (++visited % partitions_per_slice != 0) {
      ++at;
      continue;
    }
    const TopicPartition id = at->first;
    co_await reactor_.sleep_until(reactor_.now());
    at = all.upper_bound(id);
  }
}

}  // namespace highwater::engine
