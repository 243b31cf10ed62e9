// Who should join the in-sync set of a led partition, and who should leave it.
#include <algorithm>
#include <cstddef>
#include <utility>

#include "broker/machines/replica/leader.h"
#include "common/foundation/base/planted.h"

namespace highwater::replica {

namespace {

// A broker that was only silent for a moment does not cost the partition its last copy but one.
constexpr std::int32_t copies_kept_of_silence = 2;

}  // namespace

// Whoever has what is committed, and all that this leader found when it began: part of that may be committed too,
// though the watermark does not say so yet (KAFKA-7128).
void Leader::consider_joining(Instant now) {
  if (!in_sync_.may_propose(now)) return;
  std::vector<NodeId> joining;
  for (const Follower& follower : followers_) {
    const bool has_enough =
        follower.end() >= high_watermark_ && (follower.end() >= epoch_start_ || HW_PLANTED("joins_at_watermark"));
    if (in_sync_.has(follower.id()) || follower.is_silent() || !has_enough || !may_join(follower)) continue;
    if (follower.last_fetch()->at == now || follower.is_caught_up(ends_.readable, now, lag_max_))
      joining.push_back(follower.id());
  }
  if (!joining.empty()) propose(joining, {});
}

void Leader::consider_leaving(Instant now) {
  if (!in_sync_.may_propose(now)) return;
  std::vector<NodeId> leaving = lagging(now);
  if (leaving.empty()) leaving = silent();
  if (!leaving.empty()) propose({}, leaving);
}

std::vector<NodeId> Leader::lagging(Instant now) const {
  std::vector<NodeId> lagging;
  for (const Follower& follower : followers_)
    if (in_sync_.has(follower.id()) && !follower.is_caught_up(ends_.readable, now, lag_max_))
      lagging.push_back(follower.id());
  return lagging;
}

// Those that hold up the watermark, when it can go on without them.
std::vector<NodeId> Leader::silent() const {
  std::vector<NodeId> silent;
  bool is_held_up = false;
  for (const Follower& follower : followers_) {
    if (!follower.is_silent() || !in_sync_.has(follower.id())) continue;
    silent.push_back(follower.id());
    is_held_up = is_held_up || follower.end() < ends_.readable;
  }
  const auto left = static_cast<std::int32_t>(in_sync_.size() - silent.size());
  const bool can_go_on = left >= std::max(effective_minimum(), copies_kept_of_silence);
  return is_held_up && can_go_on ? silent : std::vector<NodeId>();
}

void Leader::propose(const std::vector<NodeId>& joining, const std::vector<NodeId>& leaving) {
  std::vector<InSyncWish::Member> members;
  const auto add = [&](NodeId node) {
    const Follower* follower = find_follower(node);
    const bool is_known = follower != nullptr && follower->last_fetch().has_value();
    members.push_back({node, is_known ? follower->last_fetch()->broker_epoch : BrokerEpoch{-1}});
  };
  for (const NodeId node : in_sync_.members())
    if (std::ranges::find(leaving, node) == leaving.end()) add(node);
  for (const NodeId node : joining) add(node);
  output_.wish = in_sync_.propose(std::move(members));
}

}  // namespace highwater::replica
