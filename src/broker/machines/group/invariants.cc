// The checks of the invariants that each kind of group states beside its fields (group.h).
#include <algorithm>
#include <set>
#include <utility>

#include "broker/machines/group/book.h"
#include "broker/machines/group/classic_group.h"
#include "broker/machines/group/consumer_group.h"
#include "broker/machines/group/share_group.h"
#include "broker/machines/group/streams_group.h"

namespace highwater::group {
namespace {

using TimerKind = TimerKey::Kind;

template <class Member>
const auto& instance_id_of(const Member& member) {
  if constexpr (requires { member.details; }) {
    return member.details.instance_id;
  } else {
    return member.instance_id;
  }
}

template <class Members, class Index>
Violation stale_instance_violation(const Members& members, const Index& static_members) {
  for (const auto& [instance, id] : static_members) {
    const auto member = members.find(id);
    if (member == members.end() || instance_id_of(member->second) != instance)
      return "an instance id belongs to a member that does not have it";
  }
  return nullptr;
}

template <class Members, class Index>
Violation shared_instance_violation(const Members& members, const Index& static_members) {
  const auto is_static = [](const auto& each) { return instance_id_of(each.second).has_value(); };
  const bool are_listed = std::cmp_equal(std::ranges::count_if(members, is_static), static_members.size());
  return are_listed ? nullptr : "a static member does not own its instance id";
}

// For the kinds whose coordinator assigns.
template <class Members, class Targets>
Violation epoch_violation(const GroupEpochs& epochs, const Members& members, const Targets& targets) {
  if (epochs.assignment > epochs.group) return "the assignment epoch is ahead of the group epoch";
  for (const auto& [id, member] : members)
    if (member.current.epoch > epochs.assignment) return "a member epoch is ahead of the assignment epoch";
  for (const auto& [id, target] : targets)
    if (!members.contains(id)) return "a target assignment belongs to no member";
  return nullptr;
}

bool includes_partitions(const Partitions& all, const Uuid& topic, const std::vector<std::int32_t>& indexes) {
  const auto found = all.find(topic);
  return found != all.end() && std::ranges::includes(found->second, indexes);
}

}  // namespace

Book::Before Book::before_event(std::string_view id) const {
  const Group* const group = find(id);
  if (group == nullptr) return {std::string(id), std::nullopt, true};
  return {std::string(id), group->type(),
          group->member_count() <= checked_members_max && group->preserved_violation() == nullptr};
}

Violation Book::find_violation(const Before& before) const {
  const Group* const group = find(before.group);
  if (group == nullptr || group->member_count() > checked_members_max) return nullptr;
  if (const Violation violation = group->invariant_violation(timers)) return violation;
  const bool was_converted = before.type.has_value() && before.type != group->type();
  return before.was_consistent && !was_converted ? group->preserved_violation() : nullptr;
}

// --- Classic groups -------------------------------------------------------------------------------------------------

Violation ClassicGroup::invariant_violation(const Timers& timers) const {
  const auto has_session = [&](const std::string& member) {
    return timers.is_set({TimerKind::classic_heartbeat, id(), member});
  };
  ClassicGroup recount(id(), {});
  for (const auto& [key, member] : members_) {
    if (key != member.id || pending_.contains(key)) return "a member is also pending, or is listed under another id";
    if (member.join && now_.state != State::preparing_rebalance) return "a join waits outside of a rebalance";
    if (member.sync && now_.state != State::completing_rebalance) return "a sync waits although no assignment is due";
    if (!member.is_waiting() && !has_session(key)) return "a member has no session timer";
    recount.count(member, 1);
    recount.waiting_joins_ += member.join ? 1 : 0;
    recount.owed_syncs_ += member.owes_sync ? 1 : 0;
  }
  if (recount.speakers_ != speakers_ || recount.waiting_joins_ != waiting_joins_ || recount.owed_syncs_ != owed_syncs_)
    return "a count differs from the members";
  if (pending_.size() <= Book::checked_members_max && !std::ranges::all_of(pending_, has_session))
    return "a pending member id never expires";
  if (const Violation violation = stale_instance_violation(members_, static_members_)) return violation;
  return state_violation(timers);
}

Violation ClassicGroup::state_violation(const Timers& timers) const {
  const bool is_preparing = now_.state == State::preparing_rebalance;
  if (is_preparing != timers.is_set({TimerKind::classic_join, id(), {}}))
    return is_preparing ? "a rebalance has no deadline" : "the join timer is set outside of a rebalance";
  if (owed_syncs_ > 0 && !timers.is_set({TimerKind::classic_sync, id(), {}}))
    return "a sync is owed without a deadline";
  if (is_preparing) return previous_ != State::empty && all_joined() ? "a rebalance waits for nobody" : nullptr;
  if (initial_delay) return "the initial delay has outlived its rebalance";
  if (is_empty() != members_.empty()) return "the group's state does not match its members";
  return !is_empty() && !now_.protocol ? "a generation has no protocol" : nullptr;
}

Violation ClassicGroup::preserved_violation() const {
  if (members_.empty()) return nullptr;
  if (!now_.leader || !has(*now_.leader)) return "the group's leader is not a member";
  if (std::ranges::none_of(speakers_, [&](const auto& each) { return each.second == members_.size(); }))
    return "the members have no protocol in common";
  return shared_instance_violation(members_, static_members_);
}

// --- Consumer groups ------------------------------------------------------------------------------------------------

Violation ConsumerGroup::invariant_violation(const Timers& timers) const {
  ConsumerGroup recount(id());
  for (const auto& [key, member] : members_) {
    if (!timers.is_set({TimerKind::consumer_session, id(), key})) return "a member has no session timer";
    const bool must_revoke = member.current.state == MemberState::unrevoked_partitions && member.current.epoch >= 0;
    if (must_revoke && !member.is_classic() && !timers.is_set({TimerKind::consumer_rebalance, id(), key}))
      return "a member may keep revoked partitions for ever";
    MemberDetails details = member.details;
    recount.add_details(details);
    recount.add_current(member.current);
  }
  for (const auto& [pattern, resolved] : resolved_) recount.add_topics(resolved.topics);
  const auto is_same = [](const auto& a, const auto& b) { return *a.first == *b.first && a.second == b.second; };
  if (!std::ranges::equal(recount.subscriptions_, subscriptions_, is_same) || recount.topics_ != topics_ ||
      recount.patterns_ != patterns_ || recount.assignors_ != assignors_ || recount.speakers_ != speakers_ ||
      recount.classic_members_ != classic_members_ || recount.stable_members_ != stable_members_ ||
      recount.owners_ != owners_)
    return "a count differs from the members";
  return stale_instance_violation(members_, static_members_);
}

Violation ConsumerGroup::preserved_violation() const {
  if (const Violation violation = epoch_violation({epoch_, assignment_epoch_}, members_, targets_)) return violation;
  if (std::ranges::any_of(owners_, [](const auto& each) { return each.second > 1; }))
    return "a partition has two owners";
  for (const auto& [key, member] : members_)
    if (!member.current.revoking.empty() && member.current.state != MemberState::unrevoked_partitions)
      return "a member keeps partitions that it is not asked to revoke";
  std::vector<TopicPartition> targeted;
  for (const auto& [key, target] : targets_)
    for (const auto& [topic_id, indexes] : *target)
      for (const std::int32_t index : indexes) targeted.push_back({topic_id, index});
  std::ranges::sort(targeted);
  if (std::ranges::adjacent_find(targeted) != targeted.end()) return "a partition is in two target assignments";
  for (const auto& [pattern, resolved] : resolved_)
    if (!patterns_.contains(pattern)) return "a resolved pattern has no subscriber";
  return shared_instance_violation(members_, static_members_);
}

// --- Share groups ---------------------------------------------------------------------------------------------------

Violation ShareGroup::invariant_violation(const Timers& timers) const {
  decltype(topics_) recount;
  for (const auto& [key, member] : members_) {
    if (!timers.is_set({TimerKind::share_session, id(), key})) return "a member has no session timer";
    for (const std::string& topic : member.details.topics) ++recount[topic];
  }
  return recount != topics_ ? "a count differs from the members" : nullptr;
}

Violation ShareGroup::preserved_violation() const {
  if (const Violation violation = epoch_violation(epochs_, members_, targets_)) return violation;
  for (const auto& [key, member] : members_) {
    if (member.current.epoch != epochs_.assignment) continue;
    const Partitions* const target = target_of(key);
    for (const auto& [topic, indexes] : member.current.assigned)
      if (target == nullptr || !includes_partitions(*target, topic, indexes))
        return "a member has partitions beyond its target assignment";
  }
  for (const auto& [key, target] : targets_)
    for (const auto& [topic, indexes] : target)
      if (state_.has(topic) && !includes_partitions(state_.initialized, topic, indexes))
        return "a share partition is assigned before it is initialized";
  for (const auto& [topic, name] : state_.deleting)
    if (state_.names.contains(topic)) return "a topic's share state is both in use and being deleted";
  return nullptr;
}

// --- Streams groups -------------------------------------------------------------------------------------------------

Violation StreamsGroup::invariant_violation(const Timers& timers) const {
  std::size_t unmatched = 0;
  for (const auto& [task, owners] : owners_) unmatched += owners.size();
  for (const auto& [key, member] : members_) {
    if (!timers.is_set({TimerKind::streams_session, id(), key})) return "a member has no session timer";
    const StreamsMember::Current& current = member.current;
    const bool must_revoke =
        current.state == StreamsMember::State::unrevoked_tasks && current.epoch != static_left_epoch;
    if (must_revoke != timers.is_set({TimerKind::streams_rebalance, id(), key}))
      return must_revoke ? "a member may keep revoked tasks for ever"
                         : "a member will be fenced with nothing to revoke";
    for (const StreamsTasks* tasks : {&current.assigned, &current.revoking})
      for (const auto& [task, epoch] : *tasks) {
        const auto owners = owners_.find(task);
        if (owners == owners_.end() || std::ranges::count(owners->second, &member) == 0)
          return "a member is not listed as the owner of its task";
        --unmatched;
      }
  }
  if (unmatched != 0) return "a task is listed with an owner that does not have it";
  return stale_instance_violation(members_, static_members_);
}

Violation StreamsGroup::preserved_violation() const {
  if (const Violation violation = epoch_violation(epochs_, members_, targets_)) return violation;
  if (!members_.empty() && topology_ == nullptr) return "a group with members has no topology";
  for (const auto& [task, owners] : owners_)
    if (task.role == TaskRole::active && owners.size() > 1) return "an active task has two owners";
  for (const auto& [key, member] : members_) {
    if (!member.current.revoking.empty() && member.current.state != StreamsMember::State::unrevoked_tasks)
      return "a member keeps tasks that it is not asked to revoke";
    for (const auto& [task, epoch] : member.current.assigned)
      if (role_in(member.current.assigned, task) != task.role) return "a member has a task in two roles";
  }
  std::set<StreamsTask> active;
  for (const auto& [key, target] : targets_)
    for (const auto& [task, unused] : target)
      if (task.role == TaskRole::active && !active.insert(task).second)
        return "a task is active in two target assignments";
  return shared_instance_violation(members_, static_members_);
}

}  // namespace highwater::group
