// Raft: a node whose disk is slow, is unusable, or has lost the log.
#include <algorithm>

#include "broker/machines/raft/raft.h"

namespace highwater::raft {

void Raft::on_disk_unusable(Instant now) {
  const EventCheck check(*this);
  is_disk_usable_ = false;
  if (!is_impaired()) return;
  if (std::holds_alternative<Nominee>(role_)) give_up_nomination(now);
  resign(now);
}

void Raft::allow_for_disk(Duration waited) {
  // After a hang, the timeout should not be as long again.
  const Duration extra = std::min(waited, start_.times.fetch_timeout * 4);
  disk_delay_ = extra;
  if (auto* unattached = std::get_if<Unattached>(&role_)) unattached->until = unattached->until + extra;
  if (auto* nominee = std::get_if<Nominee>(&role_)) nominee->until = nominee->until + extra;
  if (auto* follower = std::get_if<Follower>(&role_)) follower->until = follower->until + extra;
  auto* leader = std::get_if<Leader>(&role_);
  if (leader != nullptr && !leader->has_begun) leader->check_at = leader->check_at + extra;
}

void Raft::on_copied(Offset leader_high_watermark) {
  const EventCheck check(*this);
  if (!lost().has_value()) return;
  const bool has_committed =
      leader_high_watermark > 0 && end_.offset >= leader_high_watermark && end_.epoch == election_.epoch;
  if (*lost() == unknown_log_end ? has_committed : end_.covers(*lost())) start_.lost.reset();
}

}  // namespace highwater::raft
