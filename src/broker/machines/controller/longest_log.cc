#include "broker/machines/controller/longest_log.h"

#include <algorithm>
#include <optional>
#include <tuple>

namespace highwater::controller {

namespace {

using Kind = Choice::Kind;
using Rank = Candidate::Rank;
using State = Candidate::State;

bool is_sound(const Candidate& replica) { return !replica.is_lost && replica.state != State::without_log; }
bool is_online(const Candidate& replica) { return replica.state != State::away && replica.state != State::without_log; }
bool has_answered(const Candidate& replica) { return replica.state == State::answered; }
bool is_unmeasured_loss(const Candidate& replica) { return replica.is_lost && replica.state == State::cannot_tell; }

bool is_unsound_with_records(const Candidate& replica) {
  if (is_sound(replica)) return false;
  if (has_answered(replica)) return replica.end_of(last_epoch)->end > 0;
  return replica.state != State::without_log || replica.committed_end > 0;
}

// Complete logs first, then by rank, by the last record, then in the order of the assignment.
bool goes_before(const Candidate* one, const Candidate* other) {
  const auto key = [](const Candidate& replica) {
    const EpochEnd last = has_answered(replica) ? *replica.end_of(last_epoch) : EpochEnd{};
    return std::tuple(replica.is_complete, replica.rank, last.epoch, last.end);
  };
  return key(*one) != key(*other) ? key(*one) > key(*other) : one < other;
}

class Chooser {
 public:
  Chooser(std::span<const Candidate> replicas, std::int32_t min_insync_replicas, UncleanElection unclean)
      : replicas_(replicas), min_insync_replicas_(min_insync_replicas), unclean_(unclean) {
    for (const Candidate& replica : replicas)
      if (is_online(replica)) (replica.is_lost ? lost_ : sound_).push_back(&replica);
    std::ranges::sort(sound_, goes_before);
    std::ranges::sort(lost_, goes_before);
  }

  Choice choose(Absent absent) {
    const bool accepts_loss = unclean_ != UncleanElection::disabled;
    const bool awaits = absent == Absent::awaited;
    const Candidate* last = last_to_leave_isr();
    if (awaits && last != nullptr && last->state == State::cannot_tell &&
        (accepts_loss || !may_be_behind(*last, is_unsound_with_records)))
      return {Kind::elect, last->node};
    if (std::vector<NodeId> away = awaited(); awaits && !accepts_loss && !away.empty())
      return {Kind::wait, no_node, away};
    std::vector<NodeId> unanswered = nodes([](const Candidate& one) { return one.state == State::unanswered; });
    if (unclean_ != UncleanElection::requested && !unanswered.empty()) return {Kind::ask, no_node, unanswered};

    const Candidate* best = longest(nullptr, sound_);
    if (!accepts_loss && may_be_only_on_lost()) best = longest(best, lost_);
    // Of two logs that diverge, either may be an old copy. Only a third one could tell.
    if (!awaits && best != nullptr && !continues_all(*best)) is_undecided_ = true;
    if (!missing_.nodes.empty()) return missing_;
    if (accepts_loss) return choose_any(best);
    if (is_undecided_) return {Kind::no_sound_log, no_node, nodes([](const Candidate&) { return true; })};
    if (best != nullptr && !best->is_lost && !lacks_committed(*best) && !may_be_behind(*best, is_unmeasured_loss) &&
        (has_complete_log() ||
         (!may_be_new(*best) && (is_any_ranked_answer() || std::ranges::all_of(sound_, answered)))))
      return elect(*best);
    return {Kind::no_sound_log, no_node,
            nodes([](const Candidate& one) { return !is_sound(one) || one.state == State::cannot_tell; })};
  }

 private:
  static bool answered(const Candidate* replica) { return has_answered(*replica); }

  template <class Predicate>
  std::vector<NodeId> nodes(Predicate matches) const {
    std::vector<NodeId> found;
    for (const Candidate& replica : replicas_)
      if (matches(replica)) found.push_back(replica.node);
    return found;
  }

  // Kafka's choice, if that is the last leader.
  const Candidate* last_to_leave_isr() const {
    const Candidate* last = nullptr;
    for (const Candidate& replica : replicas_)
      if (is_sound(replica) && replica.rank > (last == nullptr ? Rank::other : last->rank)) last = &replica;
    return last;
  }

  // Every committed record is on min.insync.replicas replicas. Otherwise the operator decides which loss to accept.
  bool may_be_only_on_lost() const {
    return std::ranges::count_if(replicas_, [](const Candidate& one) { return !is_sound(one); }) >=
           min_insync_replicas_;
  }

  // Whether it may have left the ISR long before a replica that matches, with which it cannot be compared.
  bool may_be_behind(const Candidate& replica, bool (*matches)(const Candidate&)) const {
    return replica.rank != Rank::last_leader && may_be_only_on_lost() && std::ranges::any_of(replicas_, matches);
  }

  bool lacks_committed(const Candidate& replica) const {
    const Offset end = replica.end_of(last_epoch)->end;
    return std::ranges::any_of(replicas_, [end](const Candidate& one) { return one.committed_end > end; });
  }

  bool has_complete_log() const { return std::ranges::any_of(replicas_, &Candidate::is_complete); }

  // The former replicas are all lost, and this one may never have caught up with them.
  bool may_be_new(const Candidate& replica) const {
    return replica.is_being_added && replica.rank == Rank::other &&
           std::ranges::none_of(replicas_, [](const Candidate& one) { return !one.is_being_added && is_sound(one); });
  }

  // The comparison begins with a complete log, and is_longer() keeps what was committed. A request does not
  // wait for the responses that show this.
  Choice elect(const Candidate& best) const {
    const bool continues_complete = unclean_ != UncleanElection::requested && has_complete_log();
    return {.kind = Kind::elect,
            .leader = best.node,
            .is_lossless = (best.is_complete || continues_complete) && !is_undecided_ && !lacks_committed(best)};
  }

  bool is_any_ranked_answer() const {
    return std::ranges::any_of(sound_, [](const Candidate* one) { return one->rank != Rank::other && answered(one); });
  }

  // The last two members of the ISR hold every committed record that more than one member had. A lost replica
  // is away until its broker has started, and again while the operator restores it.
  std::vector<NodeId> awaited() const {
    const auto is_ranked = [](const Candidate& one) { return one.rank != Rank::other; };
    const bool ranked_suffice = std::ranges::count_if(replicas_, is_ranked) >= 2 && last_to_leave_isr() != nullptr;
    const bool awaits_lost = may_be_only_on_lost();
    return nodes([&](const Candidate& one) {
      return one.state == State::away && (!one.is_lost || awaits_lost) && (is_ranked(one) || !ranked_suffice);
    });
  }

  const Candidate* longest(const Candidate* best, const std::vector<const Candidate*>& others) {
    for (const Candidate* other : others)
      if (answered(other) && (best == nullptr || is_longer(*other, *best))) best = other;
    return best;
  }

  // A later epoch alone does not make a log longer: a leader can commit records of earlier epochs without writing one
  // of its own, while a former leader keeps uncommitted records in their place (figure 8 of the Raft paper).
  bool is_longer(const Candidate& replica, const Candidate& best) {
    const EpochEnd ours = *replica.end_of(last_epoch);
    const EpochEnd theirs = *best.end_of(last_epoch);
    if (ours.epoch == theirs.epoch || ours.epoch == no_epoch || theirs.epoch == no_epoch) return ours.end > theirs.end;
    if (ours.epoch < theirs.epoch) return false;
    const auto without_later_epoch = std::ranges::count_if(
        replicas_, [&](const Candidate& one) { return &one != &replica && !has_later_epoch(one, theirs); });
    // Too few to have committed anything that all logs with later epochs lack.
    if (without_later_epoch < min_insync_replicas_) return replica.rank != Rank::other || shares_most(replica, theirs);
    if (unclean_ == UncleanElection::requested && replica.end_of(theirs.epoch) == nullptr) return ours.end > theirs.end;
    return continues(replica, theirs);
  }

  static bool has_later_epoch(const Candidate& replica, EpochEnd than) {
    return has_answered(replica) && !replica.is_lost && replica.end_of(last_epoch)->epoch > than.epoch;
  }

  // The epoch and offset up to which `replica` may agree with the log that ends at `end`. Asks if that is unknown.
  std::optional<std::pair<Epoch, Offset>> shared_end(const Candidate& replica, EpochEnd end) {
    if (const EpochEnd* shared = replica.end_of(end.epoch))
      return std::pair(shared->epoch, std::min(shared->end, end.end));
    if (unclean_ != UncleanElection::requested && missing_.nodes.empty())
      missing_ = {Kind::ask, no_node, {replica.node}, end.epoch};
    return std::nullopt;
  }

  // Whether `replica` has all of the log that ends at `end`.
  bool continues(const Candidate& replica, EpochEnd end) {
    const EpochEnd ours = *replica.end_of(last_epoch);
    if (ours.epoch == end.epoch || ours.epoch == no_epoch || end.epoch == no_epoch) return ours.end >= end.end;
    return ours.epoch > end.epoch && shared_end(replica, end) == std::pair(end.epoch, end.end);
  }

  bool continues_all(const Candidate& best) {
    return std::ranges::all_of(
        sound_, [&](const Candidate* one) { return !answered(one) || continues(best, *one->end_of(last_epoch)); });
  }

  // If another log with a later epoch has more of the one that ends at `end`, those two may have committed that.
  bool shares_most(const Candidate& replica, EpochEnd end) {
    for (const Candidate* other : sound_) {
      if (other == &replica || !has_later_epoch(*other, end)) continue;
      const auto ours = shared_end(replica, end);
      const auto theirs = shared_end(*other, end);
      if (!ours.has_value() || !theirs.has_value()) return unclean_ == UncleanElection::requested;
      if (*theirs <= *ours) continue;
      is_undecided_ = true;
      return false;
    }
    return true;
  }

  Choice choose_any(const Candidate* best) const {
    if (best == nullptr && !sound_.empty()) best = sound_.front();
    if (best != nullptr) return elect(*best);
    std::vector<NodeId> away = nodes([](const Candidate& one) { return one.state == State::away && !one.is_lost; });
    if (!away.empty()) return {Kind::wait, no_node, away};
    return {Kind::no_sound_log, no_node, nodes([](const Candidate&) { return true; })};
  }

  std::span<const Candidate> replicas_;
  std::int32_t min_insync_replicas_;
  UncleanElection unclean_;
  std::vector<const Candidate*> sound_;  // online
  std::vector<const Candidate*> lost_;   // online
  Choice missing_;                       // the first answer that a comparison lacked
  bool is_undecided_ = false;            // the logs diverge, and each may have committed records
};

}  // namespace

const EpochEnd* Candidate::end_of(Epoch requested) const {
  const auto found = std::ranges::find(ends, requested, &std::pair<Epoch, EpochEnd>::first);
  return found == ends.end() ? nullptr : &found->second;
}

Choice choose_longest_log(std::span<const Candidate> replicas, std::int32_t min_insync_replicas,
                          UncleanElection unclean, Absent absent) {
  return Chooser(replicas, min_insync_replicas, unclean).choose(absent);
}

}  // namespace highwater::controller
