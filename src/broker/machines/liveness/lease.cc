#include "broker/machines/liveness/lease.h"

#include <algorithm>
#include <utility>

namespace highwater::liveness {

namespace {

// After a pause of this process, for the metadata and the probes to show what has changed.
constexpr Duration catch_up_time = Duration::from_ms(500);

Instant end_of_confirmation(const Lease::Contact& contact) {
  return contact.is_absent ? Instant::never() : contact.confirmed_until;
}

// Until when this node and those that confirm it are a majority.
Instant confirmed_by_majority(const std::vector<Lease::Contact>& others) {
  std::vector<Instant> ends{Instant::never()};
  for (const Lease::Contact& other : others) ends.push_back(end_of_confirmation(other));
  std::ranges::sort(ends);
  return ends[(ends.size() - 1) / 2];
}

Instant confirmed_by_controller(const Lease::Contacts& contacts) {
  if (contacts.leads_quorum) return confirmed_by_majority(contacts.voters);
  if (contacts.is_controller_absent) return Instant::never();
  const auto absent = static_cast<std::size_t>(std::ranges::count_if(contacts.voters, &Lease::Contact::is_absent));
  const bool can_elect = 2 * absent < contacts.voters.size() + (contacts.is_voter ? 1 : 0);
  if (absent > 0 && !can_elect) return Instant::never();
  Instant end;
  for (const Lease::Contact& voter : contacts.voters) end = std::max(end, voter.confirmed_until);
  return end;
}

}  // namespace

void Lease::set_topics(std::size_t core, std::vector<Uuid> topics, Instant now) {
  if (by_core_[core] == topics) return;
  by_core_[core] = std::move(topics);
  ++version_;
  std::map<Uuid, Declared> next;
  for (const auto& [each, ids] : by_core_) {
    for (const Uuid& id : ids) {
      const auto known = declared_.find(id);
      next.emplace(id, known != declared_.end() ? known->second : Declared{version_, now});
    }
  }
  declared_ = std::move(next);
}

void Lease::begin(Instant now) {
  if (!updated_at_.has_value()) update({}, now);
}

void Lease::update(const Contacts& contacts, Instant now) {
  if (now - updated_at_.value_or(now) >= times_.length) contacts_current_at_ = now + catch_up_time;
  updated_at_ = now;
  end_ = std::max(confirmed_by_controller(contacts), confirmed_by_majority(contacts.brokers));
  // Other nodes may join or return during a pause of this process, and replace it, unless it is the only voter.
  const bool is_only_voter = contacts.leads_quorum && contacts.voters.empty();
  if (end_ == Instant::never() && !is_only_voter) end_ = now < contacts_current_at_ ? now : now + times_.length;
  if (contacts.voters.empty() && !contacts.is_voter) return;  // the voters are not known yet
  std::int64_t stored = version_;
  for (const Contact& voter : contacts.voters)
    if (!voter.is_absent) stored = std::min(stored, voter.stored_version);
  // A voter that is new, or has restarted, assumes all topics until it gets a request.
  stored_version_ = std::max(stored_version_, stored);
}

LeaseRequest Lease::request(BrokerId sender, Offset metadata_offset) const {
  LeaseRequest request{sender, metadata_offset, version_, times_.valid_for, {}};
  if (declared_.size() > AcksOneTopics::ids_max) {
    request.topics.ids.push_back(AcksOneTopics::all);
  } else {
    for (const auto& [id, declared] : declared_) request.topics.ids.push_back(id);
  }
  return request;
}

std::vector<Uuid> Lease::protected_topics(std::size_t core, Instant now) const {
  std::vector<Uuid> topics;
  const auto found = by_core_.find(core);
  if (found == by_core_.end()) return topics;
  for (const Uuid& id : found->second) {
    const Declared& declared = declared_.at(id);
    if (declared.version <= stored_version_ || now - declared.since > times_.valid_for) topics.push_back(id);
  }
  return topics;
}

}  // namespace highwater::liveness
