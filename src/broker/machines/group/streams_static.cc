// Static members of a streams group. One that leaves with epoch -2 keeps its tasks until its session ends, for the
// member that joins with its instance id.
#include <fmt/format.h>

#include <utility>

#include "broker/machines/group/consumer_group.h"
#include "broker/machines/group/streams_groups.h"

namespace highwater::group {

std::optional<Refusal> StreamsGroups::check_instance(const StreamsGroup& group, const Heartbeat& what) const {
  const std::string_view instance = what.instance_id->view();
  const std::string_view member = what.member_id.view();
  const bool is_joining = what.member_epoch == joining_epoch;
  const std::string* owner = group.static_member(instance);
  if (owner == nullptr) {
    if (is_joining) return std::nullopt;
    return Refusal{ErrorCode::unknown_member_id, fmt::format("Instance id {:.1000} is unknown.", instance)};
  }
  // Unlike in Kafka, the owner itself may join again: it does so after it was fenced or its join was not answered.
  if (*owner == member) return std::nullopt;
  if (is_joining && group.find(*owner)->current.epoch == static_left_epoch) return std::nullopt;
  Refusal why{ErrorCode::fenced_instance_id,
              fmt::format("Static member {:.1000} with instance id {:.1000} was fenced by member {:.1000}.", member,
                          instance, *owner)};
  if (is_joining)
    why = {ErrorCode::unreleased_instance_id,
           fmt::format("Static member {:.1000} with instance id {:.1000} cannot join the group because the instance id "
                       "is owned by {:.1000} member.",
                       member, instance, *owner)};
  book_.log.info("[GroupId {}] {}", group.id(), why.message);
  return why;
}

void StreamsGroups::leave_temporarily(StreamsGroup& group, const std::string& member) {
  StreamsMember::Current current = group.find(member)->current;
  current.epoch = static_left_epoch;
  current.revoking.clear();
  // Its successor starts with epoch 0, and may commit for these tasks with any epoch.
  for (auto& [task, epoch] : current.assigned) epoch = 0;
  write(streams_records::current(group.id(), member, current));
  group.end_shutdown_if_all_left();
  book_.timers.cancel({TimerKey::Kind::streams_rebalance, group.id(), member});
  book_.log.info("[GroupId {}] Static member {} with instance id {} temporarily left the streams group.", group.id(),
                 member, *group.find(member)->details.instance_id);
}

void StreamsGroups::replace_member(StreamsGroup& group, const std::string& former, const std::string& member,
                                   StateRecord details) {
  // The member gives up the place that it had under another instance id.
  if (member != former && group.find(member) != nullptr) remove_member(group, member);
  StreamsMember::Current current = group.find(former)->current;
  current.epoch = current.previous_epoch = joining_epoch;
  const StreamsTasks target = group.target_of(former) != nullptr ? *group.target_of(former) : StreamsTasks();
  erase_member(group, former);
  write(std::move(details));
  // It may have come back in another process, whose other members have copies of its tasks.
  const StreamsMember& successor = *group.find(member);
  std::erase_if(current.assigned, [&](const auto& task) { return group.is_unreleased(task.first, successor); });
  write(streams_records::target(group.id(), member, target));
  write(streams_records::current(group.id(), member, current));
  if (auto step = group.step.tasks.extract(former)) group.step.tasks.insert_or_assign(member, std::move(step.mapped()));
  book_.log.info("[GroupId {}] Static member {} with instance id {} replaces member {} in the streams group.",
                 group.id(), member, *successor.details.instance_id, former);
}

}  // namespace highwater::group
