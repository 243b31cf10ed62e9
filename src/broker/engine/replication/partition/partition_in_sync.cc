// The leader's ISR maintenance.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

#include "broker/engine/replication/partition/partition.h"

namespace highwater::engine {

void Partition::note_silence(NodeId follower) {
  if (!leader_.has_value()) return;
  events_.on_change(*this);  // only a fetch of this partition ends the silence
  leader_->on_silence(follower, reactor_.now());
  settle();
}

void Partition::check_follower_lag() {
  if (!leader_.has_value() || leader_->followers().empty()) return;
  leader_->tick(reactor_.now());
  settle();
}

void Partition::on_in_sync_answer(Epoch asked_in, const replica::InSyncAnswer& answer) {
  if (!leader_.has_value() || asked_in != leader_epoch_) return;
  leader_->on_in_sync_answer(answer, reactor_.now());
  if (answer.kind == replica::InSyncAnswer::Kind::accepted)
    partition_logger().info("ISR updated to {}{} and version updated to {}",
                            fmt::join(leader_->in_sync().members(), ","),
                            leader_->enough_in_sync() ? "" : " (under-min-isr)", leader_->in_sync().partition_epoch());
  settle();
}

Logger Partition::partition_logger() const {
  return logger_.named("kafka.cluster.Partition", fmt::format("[Partition {} broker={}] ", name_, identity_.self));
}

// The lines of Partition.maybeShrinkIsr and prepareIsrExpand, which operators look for.
void Partition::log_isr_proposal(const replica::InSyncWish& wish) const {
  const std::vector<NodeId>& before = leader_->in_sync().members();
  std::vector<NodeId> after;
  for (const replica::InSyncWish::Member& member : wish.in_sync) after.push_back(member.node);
  if (after.size() >= before.size()) {
    partition_logger().info("Expanding ISR from {} to {}", fmt::join(before, ","), fmt::join(after, ","));
    return;
  }
  std::string out_of_sync;
  const std::int64_t wall = reactor_.wall_now().ms;
  for (const replica::Follower& follower : leader_->followers()) {
    if (!leader_->in_sync().has(follower.id()) || std::ranges::find(after, follower.id()) != after.end()) continue;
    const auto caught_up_at = follower.caught_up_at();
    out_of_sync +=
        fmt::format("{}(brokerId: {}, endOffset: {}, lastCaughtUpTimeMs: {})", out_of_sync.empty() ? "" : " ",
                    follower.id(), follower.last_fetch().has_value() ? follower.end() : no_offset,
                    caught_up_at.has_value() ? wall - (reactor_.now() - *caught_up_at).ms() : 0);
  }
  partition_logger().info(
      "Shrinking ISR from {} to {}. Leader: (highWatermark: {}, endOffset: {}). Out of sync replicas: {}.",
      fmt::join(before, ","), fmt::join(after, ","), high_watermark_, store_.end(), out_of_sync);
}

}  // namespace highwater::engine
