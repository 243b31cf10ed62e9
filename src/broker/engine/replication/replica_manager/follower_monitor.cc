#include "broker/engine/replication/replica_manager/follower_monitor.h"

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

io::Task<void> FollowerMonitor::check_liveness() {
  for (;;) {
    co_await reactor_.next_tick(replica::Pulse::beat);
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
