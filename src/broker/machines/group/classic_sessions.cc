// Members live as long as their sessions: heartbeats prolong them, silence ends them.
#include <fmt/format.h>

#include <utility>

#include "broker/machines/group/classic_group.h"
#include "broker/machines/group/classic_groups.h"
#include "broker/machines/group/limits.h"
#include "common/protocol/messages/heartbeat_request.h"

namespace highwater::group {

using State = ClassicGroup::State;

ClassicGroup* ClassicGroups::find(std::string_view id) const {
  Group* group = book_.find(id);
  return group != nullptr && group->type() == Group::Type::classic ? static_cast<ClassicGroup*>(group) : nullptr;
}

ErrorCode ClassicGroups::check_member(const ClassicGroup& group, std::string_view member,
                                      const std::optional<wire::Text>& instance_id, std::string_view operation) const {
  const auto instance = instance_id.transform([](const wire::Text& text) { return text.view(); });
  const ErrorCode error = group.check_member(member, instance);
  if (error == ErrorCode::fenced_instance_id) {
    book_.log.info(
        "Request memberId={} for static member with groupInstanceId={} is fenced by existing memberId={} "
        "during operation {}",
        member, *instance, *group.static_member(*instance), operation);
  }
  return error;
}

void ClassicGroups::on_heartbeat(RequestId request, const Caller& /*caller*/, const messages::HeartbeatRequest& what,
                                 Now now) {
  const auto answer = [&](ErrorCode error) {
    messages::HeartbeatResponse response;
    response.error_code = api::wire_code(error);
    book_.answer(request, std::move(response));
  };
  ClassicGroup* group = find(what.group_id.view());
  if (group == nullptr) return answer(ErrorCode::unknown_member_id);
  const std::string_view id = what.member_id.view();
  const ErrorCode error = check_member(*group, id, what.group_instance_id, "heartbeat");
  if (error != ErrorCode::none) return answer(error);
  if (what.generation_id != group->generation()) return answer(ErrorCode::illegal_generation);
  start_session(*group, *group->find(id), now);
  answer(group->state() == State::preparing_rebalance ? ErrorCode::rebalance_in_progress : ErrorCode::none);
}

void ClassicGroups::on_commit(ClassicGroup& group, std::string_view member_id, Now now) {
  if (group.state() != State::stable && group.state() != State::preparing_rebalance) return;
  if (const ClassicMember* member = group.find(member_id)) start_session(group, *member, now);
}

void ClassicGroups::start_session(const ClassicGroup& group, const ClassicMember& member, Now now) {
  book_.timers.set({TimerKey::Kind::classic_heartbeat, group.id(), member.id},
                   now.instant + Duration::from_ms(member.session_timeout_ms));
}

void ClassicGroups::end_session(const ClassicGroup& group, std::string_view member) {
  book_.timers.cancel({TimerKey::Kind::classic_heartbeat, group.id(), std::string(member)});
}

void ClassicGroups::on_timer(const TimerKey& key, Now now) {
  ClassicGroup* group = find(key.group);
  if (group == nullptr) return;  // a member id was given out, and the group was deleted before the member came
  if (key.kind == TimerKey::Kind::classic_heartbeat) on_silence(*group, key.member, now);
  if (key.kind == TimerKey::Kind::classic_sync) expel_without_sync(*group, now);
  if (key.kind != TimerKey::Kind::classic_join) return;
  if (group->initial_delay) return on_initial_delay(*group, now);
  complete_join(*group, now);
}

void ClassicGroups::on_silence(ClassicGroup& group, std::string_view member, Now now) {
  const ClassicMember* silent = group.find(member);
  if (silent != nullptr && silent->is_waiting()) return;  // its session begins again with the answer
  const bool was_member = silent != nullptr;
  if (was_member) {
    book_.log.info("Member {} in group {} has failed, removing it from the group.", member, group.id());
  } else if (group.pending_members() <= pending_members_told) {
    book_.log.info("Pending member {} in group {} has been removed after session timeout expiration.", member,
                   group.id());
  }
  const std::string reason = fmt::format("removing member {} on heartbeat expiration.", member);
  remove(group, member);
  if (group.state() == State::preparing_rebalance) {
    if (group.all_joined()) complete_join(group, now);
  } else if (was_member) {
    begin_rebalance(group, reason, now);
  }
}

void ClassicGroups::remove(ClassicGroup& group, std::string_view member) {
  end_session(group, member);
  const std::optional<ClassicMember> removed = group.remove(member);
  if (!removed) return;
  if (removed->join) refuse(*removed->join, "", ErrorCode::unknown_member_id);
  if (removed->sync) {
    messages::SyncGroupResponse answer;
    answer.error_code = api::wire_code(ErrorCode::unknown_member_id);
    book_.answer(*removed->sync, std::move(answer));
  }
}

}  // namespace highwater::group
