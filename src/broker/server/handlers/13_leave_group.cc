// LeaveGroup: members of a classic group go. v3 several at once, by instance id too (KIP-345) · v4 flexible · v5 reason
#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/leave_group_request.h"
#include "common/protocol/messages/leave_group_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::LeaveGroupRequest;
using messages::LeaveGroupResponse;

// One member with an answer of its own was a whole request once.
LeaveGroupRequest with_members(const LeaveGroupRequest& request, std::int16_t version) {
  LeaveGroupRequest leaving = request;
  if (api::leave_group_names_members(version)) return leaving;
  leaving.members.clear();
  leaving.members.emplace_back().member_id = request.member_id;
  return leaving;
}

LeaveGroupResponse for_version(LeaveGroupResponse response, std::int16_t version) {
  if (api::leave_group_names_members(version)) return response;
  if (response.error_code == 0 && !response.members.empty()) response.error_code = response.members[0].error_code;
  response.members.clear();
  return response;
}

}  // namespace

io::Task<LeaveGroupResponse> leave_group(const LeaveGroupRequest& request, RequestContext& context) {
  const std::string_view group = request.group_id.view();
  if (!context.allows(Operation::read, Resource::group, group))
    co_return failed<LeaveGroupResponse>(ErrorCode::group_authorization_failed);
  if (group.empty()) co_return failed<LeaveGroupResponse>(ErrorCode::invalid_group_id);
  const LeaveGroupRequest leaving = with_members(request, context.version());
  auto answer = co_await ask_group<LeaveGroupResponse>(group, leaving, context);
  co_return for_version(answer_or_error(std::move(answer)), context.version());
}

}  // namespace highwater::server
