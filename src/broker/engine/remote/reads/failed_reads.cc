#include "broker/engine/remote/reads/failed_reads.h"

#include <algorithm>
#include <iterator>

#include "common/foundation/base/backoff.h"

namespace highwater::engine {
namespace {

constexpr std::ptrdiff_t failed_reads_per_partition = 4;
// Longer than the pause of a consumer's own attempts, which then are the only ones.
constexpr Duration first_repeat_pause = Duration::from_seconds(2);
constexpr Duration longest_repeat_pause = Duration::from_seconds(16);
constexpr Duration repeat_tick = Duration::from_ms(500);

}  // namespace

void FailedReads::add(const RangeRequest& request) {
  const auto first = failed_.lower_bound({request.partition, no_offset, {}});
  const auto end = failed_.lower_bound({request.partition, INT64_MAX, {}});
  if (!failed_.contains(key_of(request)) && std::distance(first, end) >= failed_reads_per_partition) return;
  failed_[key_of(request)] = {request, reactor_.now() + first_repeat_pause};
  if (tasks_.size() == 0) tasks_.spawn(repeat_all());
}

void FailedReads::remove(const RangeRequest& request) { failed_.erase(key_of(request)); }

bool FailedReads::has_any(const TopicPartition& partition) const {
  return std::any_of(failed_.lower_bound({partition, no_offset, {}}), failed_.lower_bound({partition, INT64_MAX, {}}),
                     [this](const auto& entry) { return find_remote(entry.second.request) != nullptr; });
}

const Partition* FailedReads::find_remote(const RangeRequest& request) const {
  const auto serving = partitions_.serving(request.partition);
  if (!serving.has_value() || !(*serving)->is_online()) return nullptr;
  const Partition& partition = *(*serving)->partition;
  const LogStore& store = partition.store();
  return request.from >= store.start() && request.from < store.local_start() ? &partition : nullptr;
}

// One at a time, so that a store that is down gets few requests. Iteration resumes by key.
io::Task<void> FailedReads::repeat_all() {
  while (!failed_.empty()) {
    co_await reactor_.sleep_until(reactor_.now() + repeat_tick);
    for (auto at = failed_.begin(); at != failed_.end();) {
      const Key key = at->first;
      if (reactor_.now() >= at->second.next_attempt) co_await repeat(at->second.request);
      at = failed_.upper_bound(key);
    }
  }
}

io::Task<void> FailedReads::repeat(RangeRequest request) {
  const Partition* const partition = find_remote(request);
  if (partition == nullptr) co_return remove(request);
  request.version = LogVersion::of(*partition);
  request.position.reset();
  const auto range = co_await log_.read(request);
  if (range.has_value() || range.error().kind == RemoteFault::Kind::outdated) co_return remove(request);
  const auto at = failed_.find(key_of(request));
  if (at == failed_.end()) co_return;
  Failed& failed = at->second;
  failed.attempts = std::min(failed.attempts + 1, 64);
  failed.next_attempt = reactor_.now() + exponential_backoff(first_repeat_pause, longest_repeat_pause, failed.attempts);
}

}  // namespace highwater::engine
