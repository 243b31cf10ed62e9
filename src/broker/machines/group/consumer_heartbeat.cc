#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/machines/group/consumer_groups.h"
#include "broker/machines/group/consumer_records.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/consumer_group_current_member_assignment_key.h"
#include "common/protocol/messages/consumer_group_heartbeat_request.h"

namespace highwater::group {

namespace {

using messages::ConsumerGroupHeartbeatRequest;
using messages::ConsumerGroupHeartbeatResponse;

std::optional<Partitions> owned_of(const ConsumerGroupHeartbeatRequest& what) {
  if (!what.topic_partitions) return {};
  Partitions owned;
  for (const auto& topic : *what.topic_partitions) {
    auto& partitions = owned[topic.topic_id];
    partitions.insert(partitions.end(), topic.partitions.begin(), topic.partitions.end());
    make_ascending(partitions);
  }
  return owned;
}

bool has_only(const std::optional<Partitions>& owned, const OwnedPartitions& assigned) {
  if (!owned) return false;
  return std::ranges::all_of(*owned, [&](const auto& topic) {
    if (!assigned.contains(topic.first)) return false;
    return std::ranges::all_of(topic.second,
                               [&](std::int32_t index) { return find_owned(assigned, topic.first, index) != nullptr; });
  });
}

std::optional<Refusal> check_epoch(const CurrentAssignment& current, std::int32_t epoch,
                                   const std::optional<Partitions>& owned) {
  if (epoch == joining_epoch || epoch == current.epoch) return {};
  // The answer with the present epoch may have been lost.
  const bool is_repeated =
      epoch < current.epoch && epoch == current.previous_epoch && has_only(owned, current.assigned);
  if (is_repeated) return {};
  return Refusal{ErrorCode::fenced_member_epoch,
                 fmt::format("The consumer group member has a {} member epoch ({}) than the one known by the group "
                             "coordinator ({}). The member must abandon all its partitions and rejoin.",
                             epoch > current.epoch ? "greater" : "smaller", epoch, current.epoch)};
}

// What the request says anew; null fields leave things as they are.
MemberDetails details_after(const MemberDetails& before, const Caller& caller,
                            const ConsumerGroupHeartbeatRequest& what) {
  MemberDetails details = before;
  if (what.instance_id) details.instance_id = what.instance_id->str();
  if (what.rack_id) details.rack_id = what.rack_id->str();
  if (what.rebalance_timeout_ms != -1) details.rebalance_timeout_ms = what.rebalance_timeout_ms;
  if (what.server_assignor) details.assignor = what.server_assignor->str();
  if (what.subscribed_topic_names) {
    details.topics = make_counted<StateKind::groups>(topic_names_of(*what.subscribed_topic_names));
  }
  if (what.subscribed_topic_regex) details.pattern = what.subscribed_topic_regex->str();
  details.client_id = caller.client_id;
  details.client_host = caller.client_host;
  details.classic.reset();
  return details;
}

ConsumerGroupHeartbeatResponse::Assignment assignment_of(const OwnedPartitions& assigned) {
  ConsumerGroupHeartbeatResponse::Assignment assignment;
  for (const auto& [topic_id, partitions] : assigned) {
    auto& topic = assignment.topic_partitions.emplace_back();
    topic.topic_id = topic_id;
    for (const OwnedPartition& partition : partitions) topic.partitions.push_back(partition.index);
  }
  return assignment;
}

// As a member sends it when it joins, and after an answer that it did not get.
bool says_all(const ConsumerGroupHeartbeatRequest& what) {
  return what.rebalance_timeout_ms != -1 && (what.subscribed_topic_names || what.subscribed_topic_regex) &&
         what.topic_partitions;
}

}  // namespace

void ConsumerGroups::on_heartbeat(RequestId request, const Caller& caller, const Heartbeat& what, Now now) {
  HeartbeatAnswer answer;
  if (auto why = check(what, caller.version)) {
    answer = std::unexpected(std::move(*why));
  } else {
    answer = what.member_epoch < joining_epoch ? leave(what, now) : heartbeat(caller, what, now);
  }
  if (!answer) answer = response_to<ConsumerGroupHeartbeatResponse>(answer.error());
  book_.answer(request, std::move(*answer));
}

ConsumerGroups::Refused ConsumerGroups::check(const Heartbeat& what, std::int16_t version) const {
  const auto invalid = [](std::string message) { return Refusal{ErrorCode::invalid_request, std::move(message)}; };
  const bool must_know_itself = api::consumer_heartbeat_requires_member_id(version) ||
                                what.member_epoch > joining_epoch || what.member_epoch == left_epoch;
  if (must_know_itself && is_blank(what.member_id)) return invalid("MemberId can't be empty.");
  if (is_blank(what.group_id)) return invalid("GroupId can't be empty.");
  if (is_blank(what.instance_id)) return invalid("InstanceId can't be empty.");
  if (is_blank(what.rack_id)) return invalid("RackId can't be empty.");
  if (what.member_epoch == joining_epoch) {
    if (what.rebalance_timeout_ms == -1) return invalid("RebalanceTimeoutMs must be provided in first request.");
    if (!what.topic_partitions || !what.topic_partitions->empty()) {
      return invalid("TopicPartitions must be empty when (re-)joining.");
    }
    if (!what.subscribed_topic_names && !what.subscribed_topic_regex) {
      return invalid("Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.");
    }
  } else if (what.member_epoch == static_left_epoch) {
    if (!what.instance_id) return invalid("InstanceId can't be null.");
  } else if (what.member_epoch < static_left_epoch) {
    return invalid("MemberEpoch is invalid.");
  }
  const auto& assignors = book_.settings.assignors;
  if (what.server_assignor && std::ranges::find(assignors, what.server_assignor->view()) == assignors.end()) {
    return Refusal{ErrorCode::unsupported_assignor,
                   fmt::format("ServerAssignor {} is not supported. Supported assignors: {}.",
                               what.server_assignor->view(), fmt::join(assignors, ", "))};
  }
  return {};
}

std::expected<ConsumerGroups::Found, Refusal> ConsumerGroups::find_or_draft(const Heartbeat& what) const {
  const std::string_view id = what.group_id.view();
  const bool is_joining = what.member_epoch == joining_epoch;
  if (ConsumerGroup* known = find(id)) return Found{known, {}};
  const Group* group = book_.find(id);
  if (group == nullptr && !is_joining) {
    return refuse(ErrorCode::group_id_not_found, fmt::format("Consumer group {} not found.", id));
  }
  if (!is_joining || (group != nullptr && group->type() != Group::Type::classic)) {
    return refuse(ErrorCode::group_id_not_found, fmt::format("Group {} is not a consumer group.", id));
  }
  std::unique_ptr<ConsumerGroup> draft;
  if (group == nullptr || group->is_empty()) {
    draft = std::make_unique<ConsumerGroup>(std::string(id));
  } else {
    auto converted = upgraded(static_cast<const ClassicGroup&>(*group));
    if (!converted) return std::unexpected(std::move(converted.error()));
    draft = std::move(*converted);
  }
  return Found{draft.get(), std::move(draft)};
}

ConsumerGroups::Refused ConsumerGroups::check_size(const ConsumerGroup& group, std::string_view member,
                                                   const std::optional<wire::Text>& instance_id) const {
  // Who takes over a static member adds none.
  if (instance_id && group.static_member(instance_id->view()) != nullptr) return {};
  const std::int32_t most = book_.settings.consumer_size_max;
  if (std::cmp_less(group.members().size(), most) || group.find(member) != nullptr) return {};
  return Refusal{ErrorCode::group_max_size_reached,
                 fmt::format("The consumer group has reached its maximum capacity of {} members.", most)};
}

ConsumerGroups::Refused ConsumerGroups::check_member(const ConsumerGroup& group, const Heartbeat& what,
                                                     const std::optional<Partitions>& owned) const {
  const std::string_view id = what.member_id.view();
  const bool is_joining = what.member_epoch == joining_epoch;
  const ConsumerMember* member = group.find(id);
  if (what.instance_id) {
    const std::string_view instance = what.instance_id->view();
    const std::string* owner = group.static_member(instance);
    if (owner == nullptr && !is_joining) {
      return Refusal{ErrorCode::unknown_member_id, fmt::format("Instance id {} is unknown.", instance)};
    }
    if (owner != nullptr) {
      member = group.find(*owner);
      if (is_joining && !member->is_classic() && member->current.epoch != static_left_epoch) {
        book_.log.info(
            "[GroupId {}] Static member {} with instance id {} cannot join the group because the instance id is owned "
            "by member {}.",
            group.id(), id, instance, *owner);
        return Refusal{ErrorCode::unreleased_instance_id,
                       fmt::format("Static member {} with instance id {} cannot join the group because the instance id "
                                   "is owned by {} member.",
                                   id, instance, *owner)};
      }
      if (!is_joining && *owner != id) return fenced(group, id, instance, *owner);
    }
  }
  if (member == nullptr) {
    if (is_joining) return {};
    return Refusal{ErrorCode::unknown_member_id, fmt::format("Member {} is not a member of group {}.", id, group.id())};
  }
  if (auto why = check_epoch(member->current, what.member_epoch, owned)) return why;
  if (must_rejoin(*member, owned)) {
    return Refusal{ErrorCode::fenced_member_epoch,
                   "The consumer group member is in a unknown state. The member must abandon all its partitions and "
                   "rejoin."};
  }
  return {};
}

Refusal ConsumerGroups::fenced(const ConsumerGroup& group, std::string_view member, std::string_view instance,
                               std::string_view owner) const {
  book_.log.info("[GroupId {}] Static member {} with instance id {} is fenced by existing member {}.", group.id(),
                 member, instance, owner);
  return {ErrorCode::fenced_instance_id,
          fmt::format("Static member {} with instance id {} was fenced by member {}.", member, instance, owner)};
}

ConsumerGroups::HeartbeatAnswer ConsumerGroups::heartbeat(const Caller& caller, const Heartbeat& what, Now now) {
  // First all that can refuse the request, then what changes.
  auto found = find_or_draft(what);
  if (!found) return std::unexpected(std::move(found.error()));
  const std::string id = what.member_id.empty() ? new_member_id() : what.member_id.str();
  if (auto why = check_size(*found->group, id, what.instance_id)) return std::unexpected(std::move(*why));
  Heard heard{.owned = owned_of(what)};
  if (auto why = check_member(*found->group, what, heard.owned)) return std::unexpected(std::move(*why));
  if (auto why = check_pattern(*found->group, what)) return std::unexpected(std::move(*why));
  if (what.subscribed_topic_names) {
    const ConsumerMember* known = found->group->find(id);
    const MemberDetails details =
        details_after(known == nullptr ? MemberDetails() : known->details.value(), caller, what);
    if (auto why = check_record(*found->group, id, details)) return std::unexpected(std::move(*why));
  }

  ConsumerGroup& group = found->draft == nullptr ? *found->group : begin(std::move(found->draft), now);
  if (what.member_epoch == joining_epoch) join(group, id, what.instance_id, "consumer");
  LastLook look = last_look(group);
  const ConsumerMember* member = group.find(id);
  const Change change = update_member(
      group, id, details_after(member == nullptr ? MemberDetails() : member->details.value(), caller, what));
  look.has_new = change.new_pattern;
  refresh_patterns(group, look, caller, now);
  if (change.epoch_due) {
    begin_epoch(group);
  } else {
    check_topics(group);
  }
  renew_target(group, change.new_assignor, now);
  heard.subscription_changed = change.subscription;
  const bool has_changed = reconcile(group, id, heard, now);

  const GroupTimes times = consumer_group_times(book_.settings, *book_.image, group.id());
  set_timer(TimerKey::Kind::consumer_session, group, id, times.session_timeout, now);
  const CurrentAssignment& current = group.find(id)->current;
  ConsumerGroupHeartbeatResponse answer;
  answer.member_id = id;
  answer.member_epoch = current.epoch;
  answer.heartbeat_interval_ms = static_cast<std::int32_t>(times.heartbeat_interval.ms());
  if (what.member_epoch == joining_epoch || says_all(what) || has_changed) {
    answer.assignment = assignment_of(current.assigned);
  }
  return answer;
}

void ConsumerGroups::join(ConsumerGroup& group, std::string_view id, const std::optional<wire::Text>& instance_id,
                          std::string_view protocol) {
  if (!instance_id) {
    book_.log.info("[GroupId {}] Member {} joins the consumer group using the {} protocol.", group.id(), id, protocol);
    return;
  }
  const std::string* owner = group.static_member(instance_id->view());
  if (owner == nullptr) {
    book_.log.info("[GroupId {}] Static member {} with instance id {} joins the consumer group using the {} protocol.",
                   group.id(), id, instance_id->view(), protocol);
    return;
  }
  book_.log.info(
      "[GroupId {}] Static member with instance id {} re-joins the consumer group using the {} protocol. Created a new "
      "member {} to replace the existing member {}.",
      group.id(), instance_id->view(), protocol, id, *owner);
  replace_static(group, *owner, id);
}

ConsumerGroups::HeartbeatAnswer ConsumerGroups::leave(const Heartbeat& what, Now now) {
  const std::string_view id = what.group_id.view();
  ConsumerGroup* found = find(id);
  if (found == nullptr) {
    const std::string_view why = book_.find(id) == nullptr ? "not found" : "is not a consumer group";
    return refuse(ErrorCode::group_id_not_found, fmt::format("Group {} {}.", id, why));
  }
  ConsumerGroup& group = *found;
  const std::string member = what.member_id.str();
  ConsumerGroupHeartbeatResponse answer;
  answer.member_id = member;
  answer.member_epoch = what.member_epoch;
  if (!what.instance_id) {
    if (group.find(member) == nullptr) {
      return refuse(ErrorCode::unknown_member_id, fmt::format("Member {} is not a member of group {}.", member, id));
    }
    book_.log.info("[GroupId {}] Member {} left the consumer group.", id, member);
    remove_members(group, {member}, now);
    return answer;
  }

  const std::string_view instance = what.instance_id->view();
  const std::string* owner = group.static_member(instance);
  if (owner == nullptr)
    return refuse(ErrorCode::unknown_member_id, fmt::format("Instance id {} is unknown.", instance));
  if (*owner != member) return std::unexpected(fenced(group, member, instance, *owner));
  if (what.member_epoch == left_epoch) {
    book_.log.info("[GroupId {}] Static member {} with instance id {} left the consumer group.", id, member, instance);
    remove_members(group, {member}, now);
    return answer;
  }
  book_.log.info("[GroupId {}] Static member {} with instance id {} temporarily left the consumer group.", id, member,
                 instance);
  // The member that comes back with the instance id takes the partitions over as if it had had them from the beginning.
  CurrentAssignment away = group.find(member)->current;
  away.epoch = static_left_epoch;
  away.revoking.clear();
  for (auto& [topic_id, partitions] : away.assigned) {
    for (OwnedPartition& partition : partitions) partition.since_epoch = 0;
  }
  messages::ConsumerGroupCurrentMemberAssignmentKey key;
  key.group_id = wire::Text::borrow(group.id());
  key.member_id = wire::Text::borrow(member);
  write(key, value_of(away));
  return answer;
}

}  // namespace highwater::group
