// Raft: who votes, and how that changes (KIP-853). Voters count from their record on, committed or not, and are
// forgotten when it is cut away. Only one comes or goes at a time, and the next one when that is committed: any
// majority of the former voters then has a node in common with any of the new ones. Kafka: AddVoterHandler,
// RemoveVoterHandler, UpdateVoterHandler, VoterSetHistory.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "broker/machines/raft/raft.h"
#include "common/foundation/base/check.h"
#include "common/foundation/base/planted.h"

namespace highwater::raft {

namespace {

using api::ErrorCode;

Voters::iterator find_id(Voters& voters, NodeId id) {
  return std::ranges::find(voters, id, [](const Voter& voter) { return voter.key.id; });
}

}  // namespace

const Voters& Raft::voters_at(Offset end) const {
  auto set = sets_.end() - 1;
  while (set != sets_.begin() && set->offset >= end) --set;
  return set->voters;
}

// Who was voted out may be the only one that has this in its log: until it is committed the others may need it to lead
// them there (Raft, 4.2.2).
bool Raft::may_stand() const {
  if (is_impaired()) return false;
  if (is_voter()) return true;
  if (!start_.may_vote || sets_.size() < 2 || sets_.back().offset < committed()) return false;
  const Voters& former = sets_[sets_.size() - 2].voters;
  return std::ranges::find(former, start_.self.key, &Voter::key) != former.end();
}

std::set<NodeId> Raft::own_vote() const {
  return is_voter() ? std::set<NodeId>{start_.self.key.id} : std::set<NodeId>{};
}

void Raft::on_voters(VotersFound found) {
  const EventCheck check(*this);
  VoterSet next = sets_.back();
  next.offset = found.offset;
  if (found.kraft_version.has_value()) next.kraft_version = *found.kraft_version;
  if (found.voters.has_value()) {
    next.voters = std::move(*found.voters);
    next.in_log = true;
  }
  sets_.push_back(std::move(next));
  // What is committed stays.
  while (sets_.size() > 2 && sets_[1].offset < committed()) sets_.erase(sets_.begin());
}

void Raft::forget_voters_from(Offset end) {
  while (sets_.size() > 1 && sets_.back().offset >= end) sets_.pop_back();
  forget_strangers();
}

// Whoever comes back under the same id may have another disk.
void Raft::forget_strangers() {
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return;
  const auto is_stranger = [&](NodeId id) { return find_id(sets_.back().voters, id) == sets_.back().voters.end(); };
  std::erase_if(leader->followers, [&](const auto& follower) { return is_stranger(follower.first); });
  std::erase_if(leader->present, is_stranger);
}

VersionRaise Raft::raise_kraft_version(std::int16_t level) {
  const EventCheck check(*this);
  HW_CHECK(leads() && kraft_version() == 0 && level > 0 && can_raise_kraft_version(level));
  sets_.push_back({end_.offset, level, voters(), true});
  return {level, voters()};
}

bool Raft::can_raise_kraft_version(std::int16_t level) const {
  return std::ranges::all_of(voters(), [&](const Voter& voter) {
    return voter.key.directory != Uuid{} && level <= voter.kraft_version_highest;
  });
}

std::optional<VoterRefusal> Raft::refuse_change(std::string_view doing) const {
  if (!leads()) return VoterRefusal{ErrorCode::not_leader_or_follower};
  // Before that, a change of the leader before may be committed yet: two changes at once can make two majorities that
  // know nothing of each other.
  if (!told_watermark().has_value() && !HW_PLANTED("voters_change_before_first_commit"))
    return VoterRefusal{ErrorCode::request_timed_out,
                        "Request timed out waiting for leader to establish HWM and fence previous voter changes"};
  if (kraft_version() == 0)
    return VoterRefusal{ErrorCode::unsupported_version,
                        fmt::format("Cluster doesn't support {} voter because the kraft.version feature is 0", doing)};
  if (sets_.back().offset >= committed() && !HW_PLANTED("voters_change_together"))
    return VoterRefusal{
        ErrorCode::request_timed_out,
        fmt::format("Request timed out waiting for voters to commit the latest voter change at Optional[{}] with HWM "
                    "{}",
                    sets_.back().offset, committed())};
  return std::nullopt;
}

Raft::NextVoters Raft::voters_with(const Voter& added) const {
  if (auto refusal = refuse_change("adding")) return std::unexpected(std::move(*refusal));
  Voters next = voters();
  if (find_id(next, added.key.id) != next.end())
    return std::unexpected(VoterRefusal{ErrorCode::duplicate_voter,
                                        fmt::format("The voter id for {} is already part of the set of voters {}.",
                                                    key_text(added.key), keys_text(next))});
  next.push_back(added);
  std::ranges::sort(next, {}, [](const Voter& voter) { return voter.key.id; });
  return next;
}

Raft::NextVoters Raft::voters_without(const ReplicaKey& removed) const {
  if (auto refusal = refuse_change("removing")) return std::unexpected(std::move(*refusal));
  Voters next = voters();
  const auto found = std::ranges::find(next, removed, &Voter::key);
  if (found == next.end() || next.size() == 1)
    return std::unexpected(VoterRefusal{
        ErrorCode::voter_not_found,
        fmt::format("Cannot remove voter {} from the set of voters {}", key_text(removed), keys_text(next))});
  next.erase(found);
  return next;
}

Raft::NextVoters Raft::voters_updated(const Voter& updated) const {
  if (auto refusal = refuse_change("updating")) return std::unexpected(std::move(*refusal));
  const bool knows_level =
      updated.kraft_version_lowest <= kraft_version() && updated.kraft_version_highest >= kraft_version();
  if (!knows_level) return std::unexpected(VoterRefusal{ErrorCode::invalid_request});
  Voters next = voters();
  const auto found = std::ranges::find(next, updated.key, &Voter::key);
  if (found == next.end()) return std::unexpected(VoterRefusal{ErrorCode::voter_not_found});
  *found = updated;
  return next;
}

void Raft::change_voters(Voters voters, Instant now) {
  const EventCheck check(*this);
  auto* leader = std::get_if<Leader>(&role_);
  HW_CHECK(leader != nullptr && kraft_version() > 0);
  sets_.push_back({end_.offset, kraft_version(), std::move(voters), true});
  forget_strangers();
  // Who is new has the whole time to ask.
  leader->present.clear();
  leader->check_at = now + silence_max();
}

std::optional<VoterRefusal> Raft::hear_of_voter(const Voter& voter, Instant now) {
  const EventCheck check(*this);
  if (!leads()) return VoterRefusal{ErrorCode::not_leader_or_follower};
  if (!told_watermark().has_value()) return VoterRefusal{ErrorCode::request_timed_out};
  if (voter.kraft_version_lowest > 0) return VoterRefusal{ErrorCode::invalid_request};
  Voters& all = sets_.back().voters;
  const auto found = find_id(all, voter.key.id);
  if (found == all.end()) return VoterRefusal{ErrorCode::voter_not_found};
  *found = voter;
  on_contact(voter.key, now);
  return std::nullopt;
}

std::optional<ReplicaKey> Raft::former_self() const {
  const auto same_id = [&](const Voter& voter) { return voter.key.id == start_.self.key.id; };
  const auto found = std::ranges::find_if(voters(), same_id);
  if (found == voters().end() || is_voter()) return std::nullopt;
  return found->key;
}

Raft::VoteWish Raft::vote_wish() const {
  if (role() != Role::follower || !start_.may_vote || leader_in_reach() == no_node) return VoteWish::none;
  if (const Voter* own = find_voter(start_.self.key)) {
    const bool is_known = kraft_version() > 0 ? same_voter(*own, start_.self) : told_epoch_ == election_.epoch;
    return is_known ? VoteWish::none : VoteWish::update;
  }
  if (kraft_version() == 0 || !start_.joins_by_itself) return VoteWish::none;
  return former_self().has_value() ? VoteWish::remove_former : VoteWish::join;
}

}  // namespace highwater::raft
