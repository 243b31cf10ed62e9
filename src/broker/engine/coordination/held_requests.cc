#include "broker/engine/coordination/held_requests.h"

namespace highwater::engine {

void HeldRequests::hold(const TopicPartition& partition, std::move_only_function<void()> request) {
  auto& requests = held_[partition];
  requests.push_back(std::move(request));
  if (requests.size() > requests_max) return release(partition);
  if (requests.size() == 1) tasks_.spawn(release_when_started(partition));
}

void HeldRequests::release(TopicPartition partition) {
  if (auto entry = held_.extract(partition))
    for (auto& request : entry.mapped()) request();
}

void HeldRequests::release_all() {
  while (!held_.empty()) release(held_.begin()->first);
}

// Polls, because the wait ends in many ways (loaded, failed, another leader) and happens once in a partition's life.
io::Task<void> HeldRequests::release_when_started(TopicPartition partition) {
  constexpr Duration poll_interval = Duration::from_ms(2);
  const Instant deadline = reactor_.now() + wait_max;
  while (held_.contains(partition) && is_starting_(partition) && reactor_.now() < deadline) {
    co_await reactor_.sleep_until(reactor_.now() + poll_interval);
  }
  release(partition);
}

}  // namespace highwater::engine
