// Raft: the checks of the invariants that raft.h states.
#include <algorithm>
#include <utility>

#include "broker/machines/raft/raft.h"

namespace highwater::raft {

Raft::Before Raft::before_event() const {
  const bool is_settled = told_watermark().has_value() && sets_.back().offset < committed();
  return {election_, role(), committed(), voters().size(), sets_.back().offset, is_settled};
}

Violation Raft::find_violation(const Before& before) const {
  if (sets_.empty() || !std::ranges::is_sorted(sets_, {}, &VoterSet::offset))
    return "the voter sets are not in the order of the log";
  if (committed() < before.committed) return "the high watermark of the metadata log fell";
  if (const Violation violation = election_violation(before)) return violation;
  if (const Violation violation = role_violation()) return violation;
  const auto* const leader = std::get_if<Leader>(&role_);
  return leader != nullptr ? leader_violation(*leader, before) : nullptr;
}

Violation Raft::election_violation(const Before& before) const {
  const ElectionState& old = before.election;
  if (election_.epoch < old.epoch) return "the epoch fell";
  if (election_.epoch < end_.epoch) return "the log has records of a later epoch";
  if (election_ != old && output_.to_persist != election_) return "a change of the election is not persisted";
  if (election_.epoch != old.epoch) return nullptr;
  if (old.leader != no_node && election_.leader != old.leader) return "the leader changed within an epoch";
  if (old.voted.has_value() && election_.voted != old.voted && !leads()) return "the vote changed within an epoch";
  return nullptr;
}

Violation Raft::role_violation() const {
  const bool is_named = election_.leader == start_.self.key.id;
  if ((leads() || role() == Role::resigned) && !is_named) return "a leader is not the elected one";
  if (role() == Role::follower && (is_named || election_.leader == no_node)) return "a follower has no other leader";
  if (role() == Role::candidate && (election_.voted != start_.self.key || election_.leader != no_node))
    return "a candidate has not voted for itself, or knows a leader";
  const auto* const nominee = std::get_if<Nominee>(&role_);
  if (lost().has_value() && (nominee != nullptr || leads())) return "a node whose log is lost stands or leads";
  if (nominee != nullptr &&
      std::ranges::any_of(nominee->granting, [&](NodeId id) { return nominee->refusing.contains(id); }))
    return "a voter has both granted and refused its vote";
  return nullptr;
}

Violation Raft::leader_violation(const Leader& leader, const Before& before) const {
  if (before.role != Role::leader) {
    if (before.role != Role::candidate || before.election.epoch != election_.epoch)
      return "a leader was not the candidate of its epoch";
    if (leader.granting.size() * 2 <= voters().size()) return "a leader was elected without a majority";
  }
  if (std::max({leader.epoch_start, leader.durable, committed()}) > end_.offset)
    return "a leader counts records beyond its log end";

  const Offset self_durable = is_voter() ? leader.durable : no_offset;
  std::size_t copies = self_durable >= committed() ? 1 : 0;
  for (const auto& [id, progress] : leader.followers) {
    const auto voter = std::ranges::find(voters(), id, [](const Voter& each) { return each.key.id; });
    if (id == start_.self.key.id || voter == voters().end()) return "a leader tracks a node that is not another voter";
    if (progress.log_end > end_.offset) return "a follower's progress lies beyond the leader's log end";
    if (progress.log_end >= committed()) ++copies;
  }
  if (!std::ranges::all_of(leader.present, [&](NodeId id) { return leader.followers.contains(id); }))
    return "a node that is not a follower keeps the leader in office";
  if (committed() > before.committed) {
    if (committed() <= leader.epoch_start) return "records of earlier epochs were committed without one of this epoch";
    if (copies * 2 <= voters().size()) return "records were committed without a majority";
  }

  const auto [fewer, more] = std::minmax({before.voters, voters().size()});
  if (fewer == more || sets_.back().offset < before.voters_offset) return nullptr;  // the same, or taken back
  if (more - fewer > 1) return "several voters changed at once";
  return before.may_change_voters ? nullptr : "the voters changed before the last change or this epoch was committed";
}

}  // namespace highwater::raft
