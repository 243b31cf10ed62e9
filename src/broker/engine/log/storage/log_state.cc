#include "broker/engine/log/storage/log_state.h"

#include <utility>

namespace highwater::engine {

LogState::LogState(Deps deps, std::string own_directory, const configs::TopicSettings& topic_settings,
                   io::TaskGroup& own_tasks)
    : reactor(deps.reactor),
      shared(deps.shared),
      counters(deps.counters),
      logger(std::move(deps.logger)),
      directory(std::move(own_directory)),
      disk(shared.disks[directory.substr(0, directory.rfind('/'))]),
      tasks(own_tasks),
      settings(topic_settings),
      tail(shared.tails) {}

SegmentRules LogState::segment_rules() const {
  return {static_cast<std::uint32_t>(settings.index_interval_bytes),
          static_cast<std::uint32_t>(settings.segment_index_bytes)};
}

std::size_t LogState::number_after(Offset base) const {
  const auto after = std::ranges::upper_bound(segments, base, {}, [](const auto& segment) { return segment->base; });
  return static_cast<std::size_t>(after - segments.begin());
}

Segment* LogState::segment_at(Offset offset) const {
  return segments[std::max<std::size_t>(number_after(offset), 1) - 1].get();
}

Segment* LogState::segment_after(Offset base) const {
  const std::size_t number = number_after(base);
  return number == segments.size() ? nullptr : segments[number].get();
}

Offset LogState::limit_of(const Segment& segment) const {
  const Segment* next = segment_after(segment.base);
  return next != nullptr ? next->base : written_end();
}

std::vector<AbortedTxn> LogState::aborted_between(Offset from, Offset upper) const {
  std::vector<AbortedTxn> found;
  if (from >= upper) return found;
  auto at = std::ranges::upper_bound(segments, from, {}, [](const auto& segment) { return segment->base; });
  if (at != segments.begin()) --at;
  for (; at != segments.end(); ++at)
    if ((*at)->aborted.collect(from, upper, found) == TxnIndex::Search::complete) break;
  return found;
}

io::Future<io::Done> LogState::next_idle_check() {
  auto [promise, future] = reactor.make_future<io::Done>();
  idle_waiters_.push_back(std::move(promise));
  return std::move(future);
}

void LogState::wake_idle_waiters() {
  for (io::Promise<io::Done>& waiter : std::exchange(idle_waiters_, {})) waiter.complete({});
}

}  // namespace highwater::engine
