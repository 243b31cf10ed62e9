// Members leave by themselves, or are sent away by an administrator who knows their instance ids.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/machines/group/classic_group.h"
#include "broker/machines/group/classic_groups.h"
#include "broker/machines/group/id_list.h"
#include "common/protocol/messages/leave_group_request.h"

namespace highwater::group {

using MemberIdentity = messages::LeaveGroupRequest::MemberIdentity;

void ClassicGroups::on_leave(RequestId request, const Caller& /*caller*/, const messages::LeaveGroupRequest& what,
                             Now now) {
  messages::LeaveGroupResponse answer;
  ClassicGroup* group = find(what.group_id.view());
  std::vector<std::string> left;
  for (const MemberIdentity& member : what.members) {
    const ErrorCode error = group == nullptr ? ErrorCode::unknown_member_id : leave(*group, member);
    if (error == ErrorCode::none) left.push_back(member.member_id.str());
    answer.members.push_back(
        {.member_id = member.member_id.owned(),
         .group_instance_id = member.group_instance_id.transform([](const wire::Text& id) { return id.owned(); }),
         .error_code = api::wire_code(error)});
  }
  book_.answer(request, std::move(answer));
  if (left.empty() || group->is_empty()) return;
  rebalance_or_complete(*group, fmt::format("explicit `LeaveGroup` request for ({}) members.", id_list(left)), now);
}

ErrorCode ClassicGroups::leave(ClassicGroup& group, const MemberIdentity& who) {
  std::string id = who.member_id.str();
  if (id.empty()) {
    const std::string* owner = who.group_instance_id ? group.static_member(who.group_instance_id->view()) : nullptr;
    if (owner == nullptr) return ErrorCode::unknown_member_id;
    id = *owner;
  } else if (!group.is_pending(id)) {
    const ErrorCode error = check_member(group, id, who.group_instance_id, "leave-group");
    if (error != ErrorCode::none) return error;
  }
  book_.log.info("[Group {}] {} {} has left group through explicit `LeaveGroup` request; client reason: {}", group.id(),
                 group.is_pending(id) ? "Pending member" : "Member", id,
                 who.reason ? who.reason->view() : "not provided");
  remove(group, id);
  return ErrorCode::none;
}

}  // namespace highwater::group
