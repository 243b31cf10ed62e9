// Raft: the log, as its leader and as its followers see it.
#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "broker/machines/raft/raft.h"
#include "common/foundation/base/check.h"
#include "common/foundation/base/planted.h"

namespace highwater::raft {

// Leading.

void Raft::call_voters(Leader& leader, Instant now) {
  const Duration silence = {start_.times.fetch_timeout.nanoseconds / 2};
  for (const Voter& voter : voters()) {
    if (voter.key.id == start_.self.key.id) continue;
    const auto& asked = leader.followers[voter.key.id].asked;
    if (!asked.has_value() || now - *asked >= silence)
      output_.begins.push_back({election_.epoch, start_.self.key.id, voter.key});
  }
  leader.begin_at = now + silence;
}

void Raft::on_appended(Offset log_end) {
  const EventCheck check(*this);
  HW_CHECK(leads() && log_end > end_.offset);
  end_ = {log_end, election_.epoch};
}

void Raft::on_truncated(Offset log_end) {
  const EventCheck check(*this);
  const auto* leader = std::get_if<Leader>(&role_);
  HW_CHECK(leader != nullptr && log_end <= end_.offset && log_end > leader->epoch_start);
  HW_CHECK(committed() <= log_end);
  end_.offset = log_end;
  forget_voters_from(log_end);
}

void Raft::on_durable(Offset log_end) {
  const EventCheck check(*this);
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return;
  HW_CHECK(log_end <= end_.offset);
  leader->durable = std::max(leader->durable, log_end);
  advance_watermark(*leader);
}

void Raft::on_contact(const ReplicaKey& replica, Instant now) {
  const EventCheck check(*this);
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr || replica.id == start_.self.key.id || !is_voter(replica)) return;
  leader->followers[replica.id].asked = now;
  leader->present.insert(replica.id);
  if (leader->present.size() < followers_needed()) return;
  leader->present.clear();
  // One that votes no more leaves, however many ask it.
  if (leader->check_at != Instant{}) leader->check_at = now + silence_max();
}

void Raft::on_fetch(const ReplicaKey& replica, Offset log_end, Instant now) {
  const EventCheck check(*this);
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr || replica.id == start_.self.key.id || !is_voter(replica)) return;
  on_contact(replica, now);
  // Also a lower one than before: it may have lost its disk.
  leader->followers[replica.id].log_end = std::min(log_end, end_.offset);
  advance_watermark(*leader);
}

void Raft::advance_watermark(Leader& leader) {
  std::vector<Offset> ends;
  for (const Voter& voter : voters()) {
    const auto progress = leader.followers.find(voter.key.id);
    const bool is_self = voter.key.id == start_.self.key.id;
    ends.push_back(is_self                              ? leader.durable
                   : progress == leader.followers.end() ? no_offset
                                                        : progress->second.log_end);
  }
  std::ranges::sort(ends, std::greater{});
  const Offset reached = ends[ends.size() / 2];
  // Records of former epochs are committed only together with one of this epoch (Raft, 5.4.2).
  const bool has_own = reached > leader.epoch_start || HW_PLANTED("former_epochs_committed_alone");
  if (!has_own || reached <= committed()) return;
  high_watermark_ = reached;
  // It led on only until the others have it on their disks that it votes no more.
  if (!is_voter() && sets_.back().offset < reached) leader.check_at = {};
}

// Following.

Result<Raft::Verdict> Raft::on_fetch_answer(const FetchAnswer& answer, Instant now) {
  const EventCheck check(*this);
  const Epoch asked_in = election_.epoch;
  const NodeId asked_for = leader_in_reach();
  const bool is_current = learn(answer, now);
  const bool speaks_for_leader = is_current && answer.leader != no_node && answer.leader == election_.leader;
  if (speaks_for_leader) lost_leader_ = false;
  if (answer.error != api::ErrorCode::none) {
    // Who named nobody new is not asked again at once.
    const bool news = election_.epoch != asked_in || leader_in_reach() != asked_for;
    return Verdict{news && leader_in_reach() != no_node ? Step::ask_again : Step::look_for_leader, {}};
  }
  if (!is_current || leads() || role() == Role::resigned) return Verdict{Step::look_for_leader, {}};
  if (answer.diverging.has_value()) {
    if (answer.diverging->offset < 0 || answer.diverging->epoch < 0)
      return failure("the leader reported a diverging epoch without a valid offset");
    if (answer.diverging->offset < committed() && !HW_PLANTED("committed_records_cut"))
      return failure(
          fmt::format("the leader's log diverges from this one at offset {}, below the high watermark {}: the leader "
                      "has lost committed records",
                      answer.diverging->offset, committed()));
  }
  if (answer.snapshot.has_value()) {
    if (answer.snapshot->offset < 0 || answer.snapshot->epoch < 0)
      return failure("the leader offered a snapshot without a valid id");
    // What is committed may reach further than this log, and then the leader's snapshot may end in between.
    const Offset kept = std::min(committed(), end_.offset);
    if (answer.snapshot->offset < kept)
      return failure(
          fmt::format("the leader offered a snapshot that ends at offset {}, but this log is committed up to {}: the "
                      "leader has lost committed records",
                      answer.snapshot->offset, kept));
  }
  if (speaks_for_leader && !std::holds_alternative<Leader>(role_)) {
    role_ = Follower{now + start_.times.fetch_timeout, true, false};
    setbacks_ = 0;
  }
  if (answer.diverging.has_value()) return Verdict{Step::cut, *answer.diverging};
  if (answer.snapshot.has_value()) return Verdict{Step::snapshot, *answer.snapshot};
  // A leader that was elected just now does not know yet what is committed, or knows less than the one before.
  if (answer.high_watermark > committed()) high_watermark_ = answer.high_watermark;
  return Verdict{Step::append, {}};
}

void Raft::on_log_end(LogEnd end) {
  const EventCheck check(*this);
  end_ = end;
  forget_voters_from(end.offset);
}

// Votes were given to a log that had more.
void Raft::lose_records(LogEnd end, Instant now) {
  const EventCheck check(*this);
  if (end.offset < end_.offset) {
    if (std::holds_alternative<Nominee>(role_)) give_up_nomination(now);
    resign(now);
  }
  on_log_end(end);
}

void Raft::on_snapshot(LogEnd end, std::optional<VotersFound> found) {
  const EventCheck check(*this);
  end_ = end;
  if (end.offset > committed()) high_watermark_ = end.offset;
  // It takes the place of the log, and of all that was read from there.
  sets_.resize(1);
  if (!found.has_value()) return;
  on_voters(std::move(*found));
  sets_.erase(sets_.begin());
}

void Raft::lose_leader(Loss loss, Instant now) {
  const EventCheck check(*this);
  lost_leader_ = true;
  auto* follower = std::get_if<Follower>(&role_);
  if (loss == Loss::silence || follower == nullptr) return;
  follower->has_heard = false;
  // The next tries to reach it fail as well, and say nothing new.
  if (!std::exchange(follower->is_gone, true)) follower->until = std::min(follower->until, now + patience());
}

}  // namespace highwater::raft
