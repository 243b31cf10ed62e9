#include "broker/machines/recovery/replica_trust.h"

#include <utility>

#include "common/foundation/base/check.h"

namespace highwater::recovery {

namespace {

// A controller elects by the directories that it knew before the request, so only a second one elects this replica.
constexpr std::uint8_t real_directory_reports = 2;

}  // namespace

void ReplicaTrust::check_invariants() const {
  HW_CHECK(may_lead() == reason_.empty());
  HW_CHECK(!may_lead() || !has_left_isr_);
  const bool has_leader = std::holds_alternative<Repairing>(state_) || std::holds_alternative<Refetching>(state_);
  HW_CHECK(!has_leader || remedy() != Remedy::none);
}

ReplicaTrust::Remedy ReplicaTrust::remedy() const {
  if (const auto* refused = std::get_if<Refused>(&state_)) return refused->remedy;
  if (const auto* repairing = std::get_if<Repairing>(&state_)) return repairing->remedy;
  if (const auto* refetching = std::get_if<Refetching>(&state_)) return refetching->remedy;
  return Remedy::none;
}

void ReplicaTrust::suspect(std::string reason) {
  HW_CHECK(!reason.empty());
  if (may_lead()) reason_ = std::move(reason);
}

void ReplicaTrust::on_marked(std::string reason) {
  suspect(std::move(reason));
  state_ = Rejoining{};
  check_invariants();
}

void ReplicaTrust::on_refused(std::string reason, Remedy remedy) {
  suspect(std::move(reason));
  // A repair that leaves other damage does not get more time.
  auto* const repairing = std::get_if<Repairing>(&state_);
  if (repairing != nullptr && remedy != Remedy::none) {
    repairing->remedy = remedy;
  } else {
    state_ = Refused{remedy};
  }
  check_invariants();
}

void ReplicaTrust::on_discarded() {
  HW_CHECK(!may_lead());
  state_ = Rejoining{};
  check_invariants();
}

void ReplicaTrust::on_cleared() {
  if (may_lead()) return;
  state_ = Sound{real_directory_reports};
  reason_.clear();
  has_left_isr_ = false;
  check_invariants();
}

void ReplicaTrust::on_metadata(const Membership& membership, Instant now) {
  if (may_lead()) return;
  const bool has_other_leader = membership.leader == Membership::Leader::other;
  if (!membership.is_in_sync) {
    has_left_isr_ = true;
  } else if (!has_other_leader && !membership.has_caught_up) {
    // An election or a cancelled reassignment also puts a replica into the ISR.
    has_left_isr_ = false;
  }
  if (remedy() != Remedy::none && !has_other_leader) {
    state_ = Refused{remedy()};
  } else if (remedy() != Remedy::none && std::holds_alternative<Refused>(state_)) {
    state_ = Repairing{remedy(), now};
  }
  check_invariants();
}

bool ReplicaTrust::on_time(Instant now) {
  const auto* const repairing = std::get_if<Repairing>(&state_);
  if (repairing == nullptr || (repairing->remedy == Remedy::repair && now - repairing->since < repair_time))
    return false;
  state_ = Refetching{remedy()};
  check_invariants();
  return true;
}

bool ReplicaTrust::may_discard() const {
  return std::holds_alternative<Refetching>(state_) && remedy() != Remedy::reopen;
}

// The metadata at a start may still show the ISR from before the loss.
bool ReplicaTrust::has_rejoined(const Membership& membership) const {
  if (!std::holds_alternative<Rejoining>(state_) || !membership.is_in_sync) return false;
  // The leader that added it to the ISR may be gone: a reassignment removes the old replicas in the same change.
  if (membership.leader == Membership::Leader::none) return membership.is_reported_lost && has_left_isr_;
  return (membership.is_reported_lost || has_left_isr_) && membership.leader == Membership::Leader::other &&
         membership.has_caught_up;
}

ReplicaTrust::Report ReplicaTrust::take_report(const Membership& membership) {
  if (auto* const sound = std::get_if<Sound>(&state_)) {
    if (sound->reports_due == 0) return Report::nothing;
    --sound->reports_due;
    return Report::real_directory;
  }
  // A controller would elect a replica that is being added in its place.
  const bool is_due = !membership.is_reported_lost && membership.peers != Membership::Peers::being_added;
  return is_due ? Report::lost_directory : Report::nothing;
}

ReplicaTrust::Change ReplicaTrust::take_change() {
  const bool is_suspect = !may_lead();
  if (std::exchange(is_known_suspect_, is_suspect) == is_suspect) return Change::none;
  return is_suspect ? Change::became_suspect : Change::became_sound;
}

bool ReplicaTrust::is_settled() const {
  const auto* const sound = std::get_if<Sound>(&state_);
  return sound != nullptr && sound->reports_due == 0 && !is_known_suspect_;
}

}  // namespace highwater::recovery
