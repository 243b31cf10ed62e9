#include "broker/machines/group/streams_reconcile.h"

#include <algorithm>

namespace highwater::group {
namespace {

// A member that did not list its tasks may still have any of them.
bool may_own_any(const std::optional<StreamsTasks>& owned, const StreamsTasks& tasks) {
  return std::ranges::any_of(tasks, [&](const auto& task) { return !owned || owned->contains(task.first); });
}

// Sorts the member's tasks into those that stay, perhaps in another role, and those to revoke.
void keep_or_revoke(const StreamsGroup& group, const StreamsMember& member, const StreamsTasks& wanted,
                    StreamsMember::Current& next) {
  for (const auto& [task, epoch] : member.current.assigned) {
    const std::optional<TaskRole> role = role_in(wanted, task);
    // A standby or warm-up task that is to become active keeps running until its owner has released it.
    if (role == task.role || role == TaskRole::active) {
      next.assigned.emplace(task, epoch);
      continue;
    }
    const bool changes_role = role && !group.is_unreleased(task.as(*role), member);
    if (changes_role) next.assigned.emplace(task.as(*role), 0);
    // The next owner of an active task must know that it has stopped.
    if (!changes_role || task.role == TaskRole::active) next.revoking.emplace(task, epoch);
  }
}

}  // namespace

StreamsMember::Current next_tasks(const StreamsGroup& group, const StreamsMember& member, const StreamsTasks& wanted,
                                  const std::optional<StreamsTasks>& owned) {
  using State = StreamsMember::State;
  const StreamsMember::Current& current = member.current;
  const bool was_revoking = current.state == State::unrevoked_tasks;
  if (was_revoking && may_own_any(owned, current.revoking)) return current;

  StreamsMember::Current next{group.epochs().assignment, current.epoch, State::stable, {}, {}};
  keep_or_revoke(group, member, wanted, next);
  if (may_own_any(owned, next.revoking)) {
    next.state = State::unrevoked_tasks;
    next.epoch = was_revoking ? std::min(current.epoch + 1, group.epochs().assignment) : current.epoch;
    return next;
  }
  next.revoking.clear();
  for (const auto& [task, unused] : wanted) {
    if (next.assigned.contains(task)) continue;
    if (group.is_unreleased(task, member)) {
      next.state = State::unreleased_tasks;
      continue;
    }
    for (const TaskRole role : task_roles) next.assigned.erase(task.as(role));
    next.assigned.emplace(task, task.role == TaskRole::active ? next.epoch : 0);
  }
  return next;
}

}  // namespace highwater::group
