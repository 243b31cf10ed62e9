// Members join: new ones, known ones again, and static members whose process began anew.
#include <fmt/format.h>

#include <optional>
#include <utility>

#include "broker/machines/group/classic_group.h"
#include "broker/machines/group/classic_groups.h"
#include "broker/machines/group/limits.h"
#include "common/foundation/wire/form.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/join_group_request.h"

namespace highwater::group {

struct ClassicGroups::Join {
  RequestId request;
  const Caller& caller;
  const messages::JoinGroupRequest& what;
  Now now;
  std::vector<MemberProtocol> protocols;
  std::string_view reason;  // what the client says why
};

namespace {

using State = ClassicGroup::State;

// As Java prints a random UUID (version 4).
std::string random_id(Random& random) {
  const std::uint64_t high = (random.next() & ~0xF000ull) | 0x4000;
  const std::uint64_t low = (random.next() & ~(0x3ull << 62)) | 0x2ull << 62;
  return fmt::format("{:08x}-{:04x}-{:04x}-{:04x}-{:012x}", high >> 32, high >> 16 & 0xFFFF, high & 0xFFFF, low >> 48,
                     low & 0xFFFF'FFFF'FFFF);
}

std::vector<MemberProtocol> protocols_of(const messages::JoinGroupRequest& what) {
  std::vector<MemberProtocol> protocols;
  protocols.reserve(what.protocols.size());
  for (const auto& [name, metadata] : what.protocols) {
    protocols.push_back({name.str(), {metadata.view().begin(), metadata.view().end()}});
  }
  return protocols;
}

std::string_view reason_of(const messages::JoinGroupRequest& what) {
  return what.reason && !what.reason->empty() ? what.reason->view() : "not provided";
}

std::vector<messages::JoinGroupResponse::JoinGroupResponseMember> members_of(const ClassicGroup& group) {
  std::vector<messages::JoinGroupResponse::JoinGroupResponseMember> members;
  members.reserve(group.members().size());
  for (const auto& [id, member] : group.members()) {
    auto& one = members.emplace_back();
    one.member_id = id;
    if (member.instance_id) one.group_instance_id = *member.instance_id;
    one.metadata = wire::Blob(member.metadata(group.protocol().value_or(GroupText())));
  }
  return members;
}

// What every member hears of the present generation.
messages::JoinGroupResponse generation_of(const ClassicGroup& group, std::string_view member) {
  messages::JoinGroupResponse answer;
  answer.generation_id = group.generation();
  answer.protocol_type = group.group_protocol_type();
  answer.protocol_name = group.protocol();
  answer.leader = group.leader().value_or(GroupText());
  answer.member_id = member;
  return answer;
}

}  // namespace

void ClassicGroups::refuse(RequestId request, std::string_view member, ErrorCode error) {
  messages::JoinGroupResponse answer;
  answer.error_code = api::wire_code(error);
  answer.protocol_name.reset();
  answer.member_id = member;
  book_.answer(request, std::move(answer));
}

bool ClassicGroups::refuse_join(RequestId request, const messages::JoinGroupRequest& what) {
  const Duration timeout = Duration::from_ms(what.session_timeout_ms);
  if (timeout >= book_.settings.session_timeout_min && timeout <= book_.settings.session_timeout_max) return false;
  refuse(request, what.member_id.view(), ErrorCode::invalid_session_timeout);
  return true;
}

void ClassicGroups::on_join(RequestId request, const Caller& caller, const messages::JoinGroupRequest& what, Now now) {
  if (refuse_join(request, what)) return;
  const std::string_view member = what.member_id.view();
  ClassicGroup* group = find(what.group_id.view());
  if (group == nullptr) {
    if (!member.empty()) return refuse(request, member, ErrorCode::unknown_member_id);
    if (book_.find(what.group_id.view()) != nullptr) return refuse(request, "", ErrorCode::inconsistent_group_protocol);
    group = &create(what.group_id.view(), now);
  }
  if (!has_room(*group, member)) {
    refuse(request, "", ErrorCode::group_max_size_reached);
    remove(*group, member);
    // The others may have waited for this member alone.
    return complete_when_joined(*group, now);
  }
  Join join{.request = request,
            .caller = caller,
            .what = what,
            .now = now,
            .protocols = protocols_of(what),
            .reason = reason_of(what)};
  if (!group->supports(what.protocol_type.view(), join.protocols)) {
    return refuse(request, member, ErrorCode::inconsistent_group_protocol);
  }
  if (member.empty()) return join_new(*group, join);
  join_known(*group, join);
}

bool ClassicGroups::has_room(const ClassicGroup& group, std::string_view member) const {
  const auto size_max = static_cast<std::size_t>(book_.settings.classic_size_max);
  const auto found = group.members().find(member);
  const bool is_member = found != group.members().end();
  switch (group.state()) {
    case State::empty:
      return true;
    // Those who wait count, not all members: after the maximum was lowered, the last to come have to go.
    case State::preparing_rebalance:
      return (is_member && found->second.join) || group.waiting_joins() < size_max;
    case State::completing_rebalance:
    case State::stable:
      return is_member || group.members().size() < size_max;
  }
  return true;
}

void ClassicGroups::join_new(ClassicGroup& group, Join& join) {
  const std::optional<wire::Text>& instance = join.what.group_instance_id;
  std::string id = fmt::format("{}-{}", instance ? instance->view() : join.caller.client_id, random_id(book_.random));
  // Neither the answer nor the record could carry it.
  if (id.size() > wire::text_size_max) return refuse(join.request, "", ErrorCode::unknown_server_error);

  if (instance) {
    const std::string* existing = group.static_member(instance->view());
    if (existing == nullptr) {
      book_.log.info(
          "Static member with groupInstanceId={} and unknown member id joins group {} in {} state. "
          "It is the new member {}.",
          instance->view(), group.id(), group.state_name(), id);
      return add_member(group, join, std::move(id));
    }
    book_.log.info(
        "Static member with groupInstanceId={} and unknown member id joins group {} in {} state. "
        "Member {} replaces {}.",
        instance->view(), group.id(), group.state_name(), id, *existing);
    return take_over(group, join, std::string(*existing), std::move(id));
  }

  const bool knows_id_first = api::join_group_requires_member_id(join.caller.version);
  if (knows_id_first && group.pending_members() >= pending_members_max) {
    return refuse(join.request, "", ErrorCode::group_max_size_reached);
  }
  if (group.pending_members() < pending_members_told) {
    book_.log.info("Dynamic member with unknown member id joins group {} in {} state and gets the member id {}.",
                   group.id(), group.state_name(), id);
  } else if (group.pending_members() == pending_members_told) {
    book_.log.warn(
        "Group {} has issued {} member ids that no member has joined with. Further member ids are not logged.",
        group.id(), pending_members_told);
  }
  if (!knows_id_first) return add_member(group, join, std::move(id));
  refuse(join.request, id, ErrorCode::member_id_required);
  book_.timers.set({TimerKey::Kind::classic_heartbeat, group.id(), id},
                   join.now.instant + Duration::from_ms(join.what.session_timeout_ms));
  group.add_pending(std::move(id));
}

void ClassicGroups::join_known(ClassicGroup& group, Join& join) {
  const std::string_view id = join.what.member_id.view();
  if (group.is_pending(id)) {
    // Ids are given out in advance to dynamic members only.
    if (join.what.group_instance_id) return refuse(join.request, "", ErrorCode::unknown_server_error);
    book_.log.info("Pending dynamic member with id {} joins group {} in {} state.", id, group.id(), group.state_name());
    return add_member(group, join, std::string(id));
  }
  const ErrorCode error = check_member(group, id, join.what.group_instance_id, "join-group");
  if (error != ErrorCode::none) return refuse(join.request, id, error);
  join_again(group, *group.find(id), join);
}

void ClassicGroups::join_again(ClassicGroup& group, ClassicMember& member, Join& join) {
  std::string reason;
  if (group.state() == State::preparing_rebalance) {
    reason = fmt::format("Member {} is joining group during {}", member.id, group.state_name());
  } else if (group.state() == State::stable && group.is_leader(member.id)) {
    // What the leader assigns may have changed without any change of its own, new partitions of a topic for example.
    reason = fmt::format("Leader {} re-joining group during {}", member.id, group.state_name());
  } else if (member.protocols != join.protocols) {
    reason = fmt::format("Updating metadata for member {} during {}", member.id, group.state_name());
  } else {
    // Perhaps the first answer was lost.
    return answer_join(group, member, join.request);
  }
  reason += fmt::format("; client reason: {}", join.reason);
  update_member(group, member, join);
  rebalance_or_complete(group, reason, join.now);
}

void ClassicGroups::add_member(ClassicGroup& group, Join& join, std::string id) {
  const std::optional<wire::Text>& instance = join.what.group_instance_id;
  if (group.initial_delay) group.initial_delay->member_added = true;
  ClassicMember& member = group.add({.id = std::move(id),
                                     .instance_id = instance ? std::optional(instance->str()) : std::nullopt,
                                     .client_id = join.caller.client_id,
                                     .client_host = join.caller.client_host,
                                     .rebalance_timeout_ms = join.what.rebalance_timeout_ms,
                                     .session_timeout_ms = join.what.session_timeout_ms,
                                     .protocols = std::move(join.protocols),
                                     .join = join.request,
                                     .is_new = true},
                                    join.what.protocol_type.view());
  // A client that gave up waiting comes back as another member, and nobody sees that it went. So a new member has to
  // join again after a while; then those who went are gone.
  book_.timers.set({TimerKey::Kind::classic_heartbeat, group.id(), member.id},
                   join.now.instant + book_.settings.new_member_join_timeout);
  rebalance_or_complete(group,
                        fmt::format("Adding new member {} with group instance id {}; client reason: {}", member.id,
                                    instance ? instance->view() : "null", join.reason),
                        join.now);
}

void ClassicGroups::update_member(ClassicGroup& group, ClassicMember& member, Join& join) {
  group.update(member, std::move(join.protocols), join.what.rebalance_timeout_ms, join.what.session_timeout_ms);
  const std::optional<RequestId> earlier = group.set_join(member, join.request);
  // The client asked again over another connection; Kafka never answers the first request.
  if (earlier) refuse(*earlier, member.id, ErrorCode::rebalance_in_progress);
}

void ClassicGroups::take_over(ClassicGroup& group, Join& join, const std::string& old_id, std::string new_id) {
  ClassicMember& old = *group.find(old_id);
  if (const auto waiting = group.set_join(old, std::nullopt)) {
    refuse(*waiting, old_id, ErrorCode::fenced_instance_id);
  }
  if (const auto waiting = std::exchange(old.sync, std::nullopt)) {
    messages::SyncGroupResponse fenced;
    fenced.error_code = api::wire_code(ErrorCode::fenced_instance_id);
    book_.answer(*waiting, std::move(fenced));
  }
  end_session(group, old_id);

  const std::string old_leader = group.leader().value_or(GroupText());
  const std::string instance = join.what.group_instance_id->str();
  ClassicMember& member = group.replace_static(instance, std::move(new_id));
  start_session(group, member, join.now);
  update_member(group, member, join);

  const State state = group.state();
  if (state == State::stable && group.vote() == group.protocol()) {
    return answer_take_over(group, member, join, old_leader);
  }
  if (state == State::stable) {
    return begin_rebalance(group,
                           fmt::format("Group's selectedProtocol will change because static member {} with instance id "
                                       "{} joined with change of protocol; client reason: {}",
                                       member.id, instance, join.reason),
                           join.now);
  }
  if (state == State::completing_rebalance) {
    // The leader assigns to the old member id right now.
    return begin_rebalance(group,
                           fmt::format("Updating metadata for static member {} with instance id {}; client reason: {}",
                                       member.id, instance, join.reason),
                           join.now);
  }
  complete_when_joined(group, join.now);
}

// The member goes on where its instance stopped: same generation, same assignment.
void ClassicGroups::answer_take_over(ClassicGroup& group, ClassicMember& member, const Join& join,
                                     std::string_view old_leader) {
  group.choose_protocol();  // its subscription may be another one
  StateRecord record = group.record();
  if (!book_.can_store(record)) {
    return begin_rebalance(group,
                           fmt::format("Static member {} makes the group larger than max.message.bytes of "
                                       "__consumer_offsets; client reason: {}",
                                       member.id, join.reason),
                           join.now);
  }
  book_.log.info("Static member {} of group {} continues in generation {} without a rebalance.", member.id, group.id(),
                 group.generation());
  book_.write(std::move(record));
  group.set_join(member, std::nullopt);
  messages::JoinGroupResponse answer = generation_of(group, member.id);
  if (!api::join_group_can_skip_assignment(join.caller.version)) {
    // A leader that hears the id it had before does not take itself for the leader, and assigns nothing.
    answer.leader = old_leader;
  } else if (group.is_leader(member.id)) {
    answer.members = members_of(group);
    answer.skip_assignment = true;
  }
  book_.answer(join.request, std::move(answer));
}

void ClassicGroups::answer_join(const ClassicGroup& group, const ClassicMember& member, RequestId request) {
  messages::JoinGroupResponse answer = generation_of(group, member.id);
  if (group.is_leader(member.id)) answer.members = members_of(group);
  book_.answer(request, std::move(answer));
}

}  // namespace highwater::group
