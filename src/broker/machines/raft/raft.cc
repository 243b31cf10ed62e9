#include "broker/machines/raft/raft.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "common/foundation/base/check.h"
#include "common/foundation/base/planted.h"

namespace highwater::raft {

namespace {

using api::ErrorCode;

constexpr Duration shortest_time = Duration::from_ms(10);

}  // namespace

Result<Raft> Raft::create(RaftStart start) {
  // With 0 one election would follow the other.
  for (Duration* time : {&start.times.election_timeout, &start.times.election_backoff_max, &start.times.fetch_timeout})
    *time = std::max(*time, shortest_time);
  const Voters first = start.voters_in_log || start.kraft_version == 0 ? Voters{} : start.voters;
  Raft raft(std::move(start));
  if (!raft.start_.may_vote || raft.is_voter()) return raft;
  // One that came later, or has another disk now, follows the others until they let it vote. But a directory that was
  // formatted for a voter is this one's or an exchanged one, and nobody leads an only voter. With auto-join the
  // exchanged one is a new voter too, if the others have a majority that can replace the former one.
  const ReplicaKey& self = raft.start_.self.key;
  const auto is_former = [&](const Voter& voter) { return voter.key.id == self.id && voter.key != self; };
  if (std::ranges::none_of(raft.voters(), is_former)) return raft;
  const bool has_majority_without = raft.voters().size() > raft.majority();
  const bool can_rejoin = raft.start_.joins_by_itself && has_majority_without;
  const bool is_exchanged = raft.voters().size() == 1 || (!can_rejoin && std::ranges::any_of(first, is_former));
  if (!is_exchanged) return raft;
  return failure(
      fmt::format("node {} is a voter with a directory.id other than {}: the metadata directory was replaced; restore "
                  "its meta.properties{} or format all directories again",
                  self.id, self.directory.to_text(),
                  has_majority_without ? ", set controller.quorum.auto.join.enable=true to join as a new voter," : ""));
}

Raft::Raft(RaftStart start)
    : start_(std::move(start)), random_(start_.seed), election_(start_.election), end_(start_.log_end) {
  sets_.push_back({-1, start_.kraft_version, start_.voters, start_.voters_in_log});
  if (start_.committed > 0) high_watermark_ = start_.committed;
  // quorum-state may have been lost; records of an epoch prove that the epoch was.
  if (election_.epoch < end_.epoch) election_ = {end_.epoch, no_node, std::nullopt};
  for (VotersFound& found : std::exchange(start_.found, {})) on_voters(std::move(found));
  // A leader that voted itself out. It gave itself its vote in that epoch, and gives no other.
  if (election_.leader == start_.self.key.id && !is_voter()) election_ = {election_.epoch, no_node, start_.self.key};
  if (start_.persists_election) persist();
  if (is_only_voter()) {
    role_ = Unattached{start_.now};
  } else if (election_.leader == start_.self.key.id) {
    // What it wrote in that epoch may be lost here and known elsewhere: it does not go on with it.
    role_ = Resigned{start_.now + random_timeout()};
  } else if (election_.leader != no_node) {
    role_ = Follower{start_.now + start_.times.fetch_timeout, false, false};
  } else {
    role_ = Unattached{start_.now + random_timeout()};
  }
}

std::optional<Offset> Raft::told_watermark() const {
  const auto* const leader = std::get_if<Leader>(&role_);
  return leader != nullptr && committed() <= leader->epoch_start ? std::nullopt : high_watermark_;
}

Raft::Role Raft::role() const {
  if (std::holds_alternative<Unattached>(role_)) return Role::unattached;
  if (const auto* nominee = std::get_if<Nominee>(&role_))
    return nominee->pre_vote ? Role::prospective : Role::candidate;
  if (std::holds_alternative<Follower>(role_)) return Role::follower;
  return std::holds_alternative<Leader>(role_) ? Role::leader : Role::resigned;
}

const Voter* Raft::find_voter(const ReplicaKey& replica) const {
  const auto found = std::ranges::find_if(voters(), [&](const Voter& voter) {
    return voter.key.id == replica.id && (kraft_version() == 0 || voter.key.directory == replica.directory);
  });
  return found == voters().end() ? nullptr : &*found;
}

Duration Raft::random_timeout() {
  const Duration timeout = start_.times.election_timeout;
  return {random_.between(timeout.nanoseconds, 2 * timeout.nanoseconds)};
}

// Short at first, so that whoever sees a leader die does not wait; longer with each time that came to nothing, so that
// two who always meet get out of each other's way.
Duration Raft::patience() {
  const std::int64_t longest = start_.times.election_backoff_max.nanoseconds;
  const std::int64_t span = std::min<std::int64_t>((longest / 8) << std::min(setbacks_, 3u), longest);
  return {random_.between(span / 16, span)};
}

// Time.

Instant Raft::next_deadline() const {
  if (const auto* leader = std::get_if<Leader>(&role_))
    return !is_only_voter() && leader->has_begun ? std::min(leader->check_at, leader->begin_at) : Instant::never();
  if (const auto* resigned = std::get_if<Resigned>(&role_)) return resigned->until;
  if (!may_stand()) {
    const auto* follower = std::get_if<Follower>(&role_);
    return is_impaired() && follower != nullptr && follower->has_heard ? follower->until : Instant::never();
  }
  if (const auto* unattached = std::get_if<Unattached>(&role_)) return unattached->until;
  if (const auto* nominee = std::get_if<Nominee>(&role_)) return nominee->until;
  return std::get<Follower>(role_).until;
}

void Raft::tick(Instant now) {
  const EventCheck check(*this);
  if (now < next_deadline()) return;
  // It cannot stand itself, but others may need its pre-vote.
  if (role() == Role::follower && is_impaired()) {
    std::get<Follower>(role_).has_heard = false;
    return;
  }
  switch (role()) {
    case Role::unattached:
    case Role::follower:
    case Role::candidate:
      return become_prospective(now);
    case Role::prospective:
      return give_up_nomination(now);
    case Role::leader: {
      auto& leader = std::get<Leader>(role_);
      if (now >= leader.check_at && HW_PLANTED("silent_leader_stays")) leader.check_at = now + silence_max();
      if (now >= leader.check_at) return resign(now);
      return call_voters(leader, now);
    }
    case Role::resigned:
      // An epoch is led once. In the next one this node may follow, and stand.
      enter_epoch(election_.epoch + 1, no_node, now);
      return;
  }
}

Raft::Output Raft::take_output() { return std::exchange(output_, {}); }

void Raft::on_persisted(const ElectionState& state, Instant now) {
  const EventCheck check(*this);
  if (state != election_) return;
  if (const auto* nominee = std::get_if<Nominee>(&role_); nominee != nullptr && !nominee->pre_vote) {
    count_votes(now);
  } else if (auto* leader = std::get_if<Leader>(&role_); leader != nullptr && !leader->has_begun) {
    begin_epoch(*leader, now);
  }
}

// From role to role.

void Raft::enter_epoch(Epoch epoch, NodeId leader, Instant now) {
  if (epoch > election_.epoch) {
    election_ = {epoch, leader, std::nullopt};
    persist();
  } else if (leader != election_.leader) {
    election_.leader = leader;
    persist();
  }
  output_.votes.clear();
  output_.begins.clear();
  output_.to_append.reset();
  lost_leader_ = false;
  if (leader == no_node) {
    become_unattached(now);
  } else {
    role_ = Follower{now + start_.times.fetch_timeout, false, false};
  }
}

void Raft::become_unattached(Instant now) {
  // Whoever waits for an election already goes on waiting: a new epoch elsewhere is no reason to begin again.
  Instant until = now + random_timeout();
  if (const auto* unattached = std::get_if<Unattached>(&role_)) until = std::min(until, unattached->until);
  if (const auto* nominee = std::get_if<Nominee>(&role_); nominee != nullptr && nominee->refusing.empty())
    until = std::clamp(nominee->until, now, until);
  role_ = Unattached{until};
}

void Raft::become_prospective(Instant now) {
  role_ = Nominee{true, own_vote(), {}, now + random_timeout()};
  ask_for_votes(std::get<Nominee>(role_));
  count_votes(now);
}

void Raft::become_candidate(Instant now) {
  // Also after a crash between vote and victory: a new epoch is always free, an old one may have been led.
  election_ = {election_.epoch + 1, no_node, start_.self.key};
  lost_leader_ = false;
  persist();
  role_ = Nominee{false, own_vote(), {}, now + random_timeout()};
  output_.votes.clear();
  ask_for_votes(std::get<Nominee>(role_));
}

void Raft::become_leader(const Nominee& candidate, Instant now) {
  Leader leader;
  leader.epoch_start = end_.offset;
  leader.granting.assign(candidate.granting.begin(), candidate.granting.end());
  leader.check_at = now + silence_max();
  role_ = std::move(leader);
  setbacks_ = 0;
  election_.leader = start_.self.key.id;
  election_.voted.reset();
  output_.votes.clear();
  persist();
  if (kraft_version() > 0) return;
  // What others told a former leader may be another directory by now.
  for (Voter& voter : sets_.back().voters) {
    if (voter.key.id == start_.self.key.id) {
      voter = start_.self;
    } else {
      voter.key.directory = {};
      voter.kraft_version_highest = 0;
    }
  }
}

void Raft::begin_epoch(Leader& leader, Instant now) {
  leader.has_begun = true;
  EpochStart begin;
  begin.epoch = election_.epoch;
  begin.leader = start_.self.key.id;
  for (const Voter& voter : voters()) begin.voters.push_back(voter.key.id);
  begin.granting = leader.granting;
  VoterSet latest = sets_.back();
  const auto own = std::ranges::find(latest.voters, start_.self.key.id, [](const Voter& each) { return each.key.id; });
  if (latest.kraft_version > 0 && own != latest.voters.end() && (!latest.in_log || !same_voter(*own, start_.self))) {
    *own = start_.self;
    begin.kraft_version = latest.kraft_version;
    begin.voter_set = latest.voters;
    latest.offset = end_.offset;
    latest.in_log = true;
    sets_.push_back(std::move(latest));
  }
  output_.to_append = std::move(begin);
  call_voters(leader, now);
}

void Raft::resign(Instant now) {
  const EventCheck check(*this);
  const auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return;
  std::vector<std::pair<Offset, ReplicaKey>> others;
  for (const Voter& voter : voters()) {
    if (voter.key.id == start_.self.key.id) continue;
    const auto progress = leader->followers.find(voter.key.id);
    others.emplace_back(progress == leader->followers.end() ? no_offset : progress->second.log_end, voter.key);
  }
  std::ranges::sort(others, std::greater{}, &std::pair<Offset, ReplicaKey>::first);
  EndAsk end{election_.epoch, start_.self.key.id, {}, {}};
  for (const auto& [log_end, key] : others) end.successors.push_back(key);
  output_.to_append.reset();
  output_.begins.clear();
  for (const auto& [log_end, key] : others) {
    end.voter = key;
    output_.ends.push_back(end);
  }
  // Who votes no more only leaves the others the time to hear of it.
  role_ = Resigned{now + (is_voter() ? random_timeout() : patience())};
}

// Elections.

void Raft::ask_for_votes(const Nominee& nominee) {
  for (const Voter& voter : voters())
    if (voter.key.id != start_.self.key.id)
      output_.votes.push_back({election_.epoch, start_.self.key, voter.key, end_, nominee.pre_vote});
}

bool Raft::still_asks(const VoteAsk& ask) const {
  const auto* nominee = std::get_if<Nominee>(&role_);
  return nominee != nullptr && nominee->pre_vote == ask.pre_vote && ask.epoch == election_.epoch &&
         !nominee->granting.contains(ask.voter.id) && !nominee->refusing.contains(ask.voter.id);
}

void Raft::on_vote_answer(const VoteAsk& asked, const VoteAnswer& answer, Instant now) {
  const EventCheck check(*this);
  if (!still_asks(asked)) return;
  if (answer.error == ErrorCode::unsupported_version && asked.pre_vote) return become_candidate(now);
  if (!learn(answer, now) || !still_asks(asked) || answer.error != ErrorCode::none) return;
  auto& nominee = std::get<Nominee>(role_);
  if (answer.granted) {
    nominee.granting.insert(asked.voter.id);
  } else {
    nominee.refusing.insert(asked.voter.id);
    // Two who stand at once may have split the votes, and the others may be dead: nobody waits the whole time for them.
    nominee.until = std::min(nominee.until, now + Duration::from_ms(50) + patience());
  }
  count_votes(now);
}

void Raft::count_votes(Instant now) {
  const auto& nominee = std::get<Nominee>(role_);
  if (nominee.granting.size() >= majority()) {
    if (nominee.pre_vote) return become_candidate(now);
    return become_leader(Nominee(nominee), now);
  }
  const bool is_lost = nominee.refusing.size() > voters().size() - majority();
  if (is_lost && nominee.pre_vote) give_up_nomination(now);
}

void Raft::give_up_nomination(Instant now) {
  ++setbacks_;
  output_.votes.clear();
  if (election_.leader == no_node) {
    role_ = Unattached{now + random_timeout()};
  } else if (election_.leader == start_.self.key.id) {
    enter_epoch(election_.epoch + 1, no_node, now);
  } else {
    // Others hear from it.
    role_ = Follower{now + start_.times.fetch_timeout, false, false};
  }
}

bool Raft::may_grant(const VoteAsk& ask) const {
  if (lost().has_value() && !ask.log_end.covers(*lost())) return false;
  const bool has_all = ask.log_end.covers(end_);
  if (ask.pre_vote) {
    const auto* follower = std::get_if<Follower>(&role_);
    return has_all && !leads() && (follower == nullptr || !follower->has_heard);
  }
  if (role() != Role::unattached && role() != Role::prospective) return false;
  // A quorum of kraft.version 0 remembers its vote without the directory.
  if (election_.voted.has_value() && !HW_PLANTED("vote_given_twice"))
    return election_.voted->id == ask.candidate.id &&
           (election_.voted->directory == Uuid{} || election_.voted->directory == ask.candidate.directory);
  return election_.leader == no_node && has_all;
}

std::optional<Answer> Raft::refuse_stranger(Epoch epoch) const {
  // The others may just have been removed, and the last leader one of them.
  const bool follows = election_.leader != no_node && election_.leader != start_.self.key.id;
  if (!is_only_voter() || follows) return std::nullopt;
  return own_answer(epoch < election_.epoch ? ErrorCode::fenced_leader_epoch : ErrorCode::inconsistent_voter_set);
}

VoteAnswer Raft::on_vote(const VoteAsk& ask, Instant now) {
  const EventCheck check(*this);
  if (const auto refusal = refuse_stranger(ask.epoch)) return {*refusal, false};
  const auto answer = [&](ErrorCode error, bool granted) { return VoteAnswer{own_answer(error), granted}; };
  const bool is_possible = ask.pre_vote ? ask.log_end.epoch <= ask.epoch : ask.log_end.epoch < ask.epoch;
  if (!is_possible || ask.candidate.id < 0 || ask.log_end.epoch < 0 || ask.log_end.offset < 0)
    return answer(ErrorCode::invalid_request, false);
  if (ask.epoch < election_.epoch) return answer(ErrorCode::fenced_leader_epoch, false);
  if (ask.epoch > election_.epoch) enter_epoch(ask.epoch, no_node, now);
  if (ask.voter.id != no_node && !is_self(ask.voter)) return answer(ErrorCode::invalid_voter_key, false);
  const bool granted = may_grant(ask);
  if (granted && !ask.pre_vote && !election_.voted.has_value()) {
    election_.voted = ask.candidate;
    persist();
    role_ = Unattached{now + random_timeout()};
  }
  HW_CHECK(!granted || ask.pre_vote || election_.voted->id == ask.candidate.id);
  return answer(ErrorCode::none, granted);
}

bool Raft::is_self(const ReplicaKey& voter) const {
  return voter.id == start_.self.key.id && (voter.directory == Uuid{} || voter.directory == start_.self.key.directory);
}

// Whether the answer speaks of the epoch that this node is in now.
bool Raft::learn(const Answer& answer, Instant now) {
  if (answer.epoch < election_.epoch) return false;
  const NodeId leader = answer.leader == start_.self.key.id ? no_node : answer.leader;
  const bool is_new = leader != no_node && election_.leader == no_node;
  if (answer.epoch > election_.epoch || is_new) enter_epoch(answer.epoch, leader, now);
  return true;
}

void Raft::on_answer(const Answer& answer, Instant now) {
  const EventCheck check(*this);
  if (answer.epoch >= 0) learn(answer, now);
}

Answer Raft::on_begin(const BeginAsk& ask, Instant now) {
  const EventCheck check(*this);
  if (const auto refusal = refuse_stranger(ask.epoch)) return *refusal;
  if (ask.leader < 0 || ask.leader == start_.self.key.id) return own_answer(ErrorCode::invalid_request);
  if (ask.epoch < election_.epoch) return own_answer(ErrorCode::fenced_leader_epoch);
  if (ask.epoch == election_.epoch && election_.leader != no_node && election_.leader != ask.leader)
    return own_answer(ErrorCode::invalid_request);
  learn({ErrorCode::none, ask.leader, ask.epoch}, now);
  lost_leader_ = false;
  if (auto* follower = std::get_if<Follower>(&role_)) follower->until = now + start_.times.fetch_timeout;
  // Who leads is good to know also for a voter that took the place of the one that was meant.
  const bool is_meant = ask.voter.id == no_node || is_self(ask.voter);
  return own_answer(is_meant ? ErrorCode::none : ErrorCode::invalid_voter_key);
}

Answer Raft::on_end(const EndAsk& ask, Instant now) {
  const EventCheck check(*this);
  if (const auto refusal = refuse_stranger(ask.epoch)) return *refusal;
  if (ask.leader < 0 || ask.leader == start_.self.key.id) return own_answer(ErrorCode::invalid_request);
  if (ask.epoch < election_.epoch) return own_answer(ErrorCode::fenced_leader_epoch);
  learn({ErrorCode::none, ask.leader, ask.epoch}, now);
  auto* follower = std::get_if<Follower>(&role_);
  if (follower == nullptr || election_.leader != ask.leader) return own_answer(ErrorCode::none);
  // The one that has most stands at once, the next ones only if it does not.
  const auto own = std::ranges::find_if(ask.successors, [this](const ReplicaKey& each) { return is_self(each); });
  const auto place = own - ask.successors.begin();
  const std::int64_t longest = start_.times.election_backoff_max.nanoseconds;
  const Duration delay{std::min<std::int64_t>(longest, place * (longest / 4))};
  follower->has_heard = false;
  follower->until = now + (place == 0 ? Duration{} : delay + patience());
  return own_answer(ErrorCode::none);
}

}  // namespace highwater::raft
