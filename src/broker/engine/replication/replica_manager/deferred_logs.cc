#include "broker/engine/replication/replica_manager/deferred_logs.h"

#include <algorithm>

#include "common/foundation/base/retry.h"

namespace highwater::engine {

namespace {

// A log that a request needs shares the disk with at most so many.
constexpr std::size_t background_openings = 128;
// All clients return right after a start. Only followers are urgent enough to compete with that.
constexpr Duration background_delay = Duration::from_seconds(1);
// A request waits for its logs in growing steps, and well below the timeouts of clients.
constexpr Duration opening_first_step = Duration::from_ms(1);
constexpr Duration opening_longest_step = Duration::from_ms(20);
constexpr Duration opening_wait_max = Duration::from_seconds(5);

bool is_sole_replica(const Assignment& assignment) { return assignment.replicas.size() == 1; }

}  // namespace

DeferredLogs::DeferredLogs(io::Reactor& reactor, Logger logger, NodeId self, HostedPartitions& partitions,
                           const LogDirHealth& health, ReplicaOpener& opener)
    : reactor_(reactor),
      logger_(std::move(logger)),
      self_(self),
      partitions_(partitions),
      health_(health),
      opener_(opener),
      tasks_(reactor.ready()) {}

// Coordinators and tiered storage act for their leaders without a request. A replica with peers that the controller
// counts on, or may elect, must be able to report a loss first.
bool DeferredLogs::may_wait(const HostedPartition& hosted) const {
  const Assignment& assignment = hosted.assignment;
  if (assignment.topic.starts_with("__") || hosted.settings.remote_storage) return false;
  if (assignment.directory != health_.directory(hosted.found.log->directory).id) return false;
  if (is_sole_replica(assignment)) return true;
  return assignment.leader != no_node && std::ranges::count(assignment.in_sync, self_) == 0 &&
         std::ranges::count(assignment.eligible, self_) == 0;
}

bool DeferredLogs::defer(HostedPartition& hosted) {
  const FoundReplica& found = hosted.found;
  if (!found.log.has_value() || !found.log->closed.has_value() || found.log->may_be_copied) return false;
  if (!found.duplicates.empty() || !found.copies.empty() || !may_wait(hosted)) return false;
  hosted.state = HostedPartition::State::deferred;
  hosted.closed = found.log->closed;
  has_any_ = true;
  // Followers first: their partitions lack a replica meanwhile.
  if (is_sole_replica(hosted.assignment)) {
    queue_.push_back(hosted.assignment.partition);
  } else {
    queue_.push_front(hosted.assignment.partition);
  }
  return true;
}

void DeferredLogs::on_changed(HostedPartition& hosted) {
  if (hosted.state == HostedPartition::State::deferred && !may_wait(hosted)) opener_.begin(hosted);
}

bool DeferredLogs::demand(const TopicPartition& id) {
  HostedPartition* const hosted = is_stopped_ ? nullptr : partitions_.find(id);
  if (hosted == nullptr) return false;
  if (hosted->state == HostedPartition::State::deferred) opener_.begin(*hosted);
  return hosted->closed.has_value();
}

bool DeferredLogs::is_being_opened(const TopicPartition& id) const {
  const HostedPartition* const hosted = partitions_.find(id);
  return hosted != nullptr && hosted->closed.has_value() && hosted->state != HostedPartition::State::deferred;
}

void DeferredLogs::when_opened(std::vector<TopicPartition> ids, Work work) {
  Held held{std::move(ids), reactor_.now() + opening_wait_max, std::move(work)};
  held.pending->begin();
  tasks_.spawn(run_held(std::move(held)));
}

void DeferredLogs::when_opened_in_order(std::vector<TopicPartition> ids, Instant deadline, Work work) {
  Held held{std::move(ids), std::min(deadline, reactor_.now() + opening_wait_max), std::move(work)};
  held.pending->begin();
  for (const TopicPartition& id : held.ids) {
    auto before = std::exchange(last_held_[id], held.pending);
    if (before != nullptr && before != held.pending) held.earlier.push_back(std::move(before));
  }
  tasks_.spawn(run_held(std::move(held)));
}

io::Task<void> DeferredLogs::run_held(Held held) {
  Retry steps({opening_first_step, opening_longest_step});
  for (const TopicPartition& id : held.ids)
    while (is_being_opened(id) && reactor_.now() < held.deadline)
      co_await reactor_.sleep_until(reactor_.now() + steps.next_delay());
  for (const std::shared_ptr<io::WaitGroup>& earlier : held.earlier) co_await earlier->wait(reactor_);
  held.work();
  for (const TopicPartition& id : held.ids)
    if (const auto last = last_held_.find(id); last != last_held_.end() && last->second == held.pending)
      last_held_.erase(last);
  held.pending->end();
}

void DeferredLogs::open_in_background() {
  if (!queue_.empty()) tasks_.spawn(open_all());
}

// Between two rounds no log is being opened, so that whoever waits for HostedPartitions::operations() gets on.
io::Task<void> DeferredLogs::open_all() {
  const Instant began = reactor_.now();
  const std::size_t count = queue_.size();
  logger_.info("Opening {} cleanly closed logs at their first use or in the background", count);
  const HostedPartition* const first = partitions_.find(queue_.front());
  if (first != nullptr && is_sole_replica(first->assignment)) co_await reactor_.sleep_until(began + background_delay);
  while (!queue_.empty()) {
    co_await reactor_.sleep_until(reactor_.now());
    if (is_stopped_) co_return;
    std::vector<TopicPartition> round;
    for (; !queue_.empty() && round.size() < background_openings; queue_.pop_front())
      if (demand(queue_.front())) round.push_back(queue_.front());
    for (const TopicPartition& id : round) {
      if (!is_being_opened(id)) continue;
      auto [promise, future] = reactor_.make_future<io::Done>();
      partitions_.at(id).waiters.push_back(std::move(promise));
      co_await std::move(future);
    }
  }
  has_any_ = false;
  logger_.info("Checked {} cleanly closed logs in {} ms", count, (reactor_.now() - began).ms());
}

std::optional<OffsetResult> DeferredLogs::find_offset(const OffsetQuery& query) const {
  const HostedPartition* const hosted = has_any_ ? partitions_.find(query.partition) : nullptr;
  if (hosted == nullptr || !hosted->closed.has_value() || hosted->closed->stable_end == no_offset) return std::nullopt;
  if (is_stopped_ || hosted->is_being_removed() || hosted->is_suspect() || !hosted->found.log.has_value() ||
      health_.has_failed(hosted->found.log->directory))
    return std::nullopt;
  const Assignment& assignment = hosted->assignment;
  if (query.timestamp != latest_timestamp || !is_sole_replica(assignment) || assignment.leader != self_)
    return std::nullopt;
  if (query.current_leader_epoch != no_epoch && query.current_leader_epoch != assignment.leader_epoch)
    return std::nullopt;
  OffsetResult result;
  result.offset = hosted->closed->stable_end;
  result.leader_epoch = assignment.leader_epoch;
  return result;
}

}  // namespace highwater::engine
