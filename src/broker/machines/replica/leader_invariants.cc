// The checks of the invariants that leader.h states.
#include <algorithm>
#include <cstddef>
#include <span>

#include "broker/machines/replica/leader.h"

namespace highwater::replica {

namespace {

// Of a queue's newest tickets, among which nearly all are inserted.
constexpr std::size_t checked_tickets_max = 16;

}  // namespace

Violation Leader::find_violation(const Before& before) const {
  if (const Violation violation = in_sync_.find_violation()) return violation;
  if (find_follower(self_) != nullptr) return "the leader is its own follower";

  const auto all_reach = [this](const std::vector<NodeId>& nodes, Offset offset) {
    return std::ranges::all_of(nodes, [&](NodeId node) {
      const Follower* const follower = find_follower(node);
      return node == self_ || (follower != nullptr && follower->end() >= offset);
    });
  };
  if (!before.had_joining && !all_reach(in_sync_.joining(), std::max(high_watermark_, epoch_start_)))
    return "a follower that may lack committed records is proposed for the ISR";
  if (high_watermark_ < before.high_watermark) return "the high watermark fell";
  if (high_watermark_ > before.high_watermark) {
    if (!enough_in_sync()) return "the high watermark rose with too few replicas in sync";
    if (high_watermark_ > ends_.committed) return "the high watermark rose beyond what the leader has committed";
    if (!all_reach(in_sync_.members(), high_watermark_) || !all_reach(in_sync_.joining(), high_watermark_))
      return "the high watermark rose beyond a follower that is in sync or proposed";
    if (output_.high_watermark != high_watermark_) return "a new high watermark is not reported";
  }

  for (const Queue* const queue : {&local_, &committed_}) {
    const bool needs_watermark = queue == &committed_ || local_acks_ == LocalAcks::withheld;
    if (!queue->empty() && queue->front().end <= (needs_watermark ? high_watermark_ : ends_.committed))
      return "an append waits although it could be answered";
    const auto newest = std::span(queue->begin(), queue->end()).last(std::min(queue->size(), checked_tickets_max));
    if (!std::ranges::is_sorted(newest, {}, &Waiting::end)) return "the waiting appends are not sorted";
  }
  return nullptr;
}

}  // namespace highwater::replica
