#include "broker/engine/cleaner/producer_expiry.h"

#include <utility>

namespace highwater::engine {

ProducerExpiry::ProducerExpiry(io::Reactor& reactor, HostedPartitions& partitions, Options options)
    : reactor_(reactor), partitions_(partitions), options_(options), tasks_(reactor.ready()) {
  tasks_.spawn(expire_producers());
}

namespace {

constexpr std::size_t entries_per_slice = 1000;  // producers and logs (rule L1)

}  // namespace

io::Task<void> ProducerExpiry::expire_producers() {
  for (;;) {
    co_await reactor_.sleep_until(reactor_.now() + options_.check_interval);
    const auto& all = partitions_.all();
    std::size_t visited = 0;
    // Logs and producers may change across a suspension, so both iterations resume by key.
    for (auto hosted = all.begin(); hosted != all.end();) {
      const TopicPartition id = hosted->first;
      ProducerId last = INT64_MIN;
      for (bool more = true; more;) {
        const std::size_t some = expire_some(id, last);
        more = some == entries_per_slice;
        visited += some + 1;
        if (visited < entries_per_slice) continue;
        co_await reactor_.sleep_until(reactor_.now());
        visited = 0;
      }
      hosted = all.upper_bound(id);
    }
  }
}

// Checks the next page of producers after `last` and advances it. Returns the number checked.
std::size_t ProducerExpiry::expire_some(const TopicPartition& id, ProducerId& last) {
  HostedPartition* hosted = partitions_.find(id);
  if (hosted == nullptr || !hosted->is_online()) return 0;
  const auto expired = hosted->partition->store().expire_producers(last, entries_per_slice, options_.expiration_ms);
  last = expired.last;
  producers_expired_ += expired.removed;
  return expired.checked;
}

}  // namespace highwater::engine
