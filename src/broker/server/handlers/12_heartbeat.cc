// Heartbeat: a member of a classic group lives. v3 static members (KIP-345) · v4 flexible
#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "common/protocol/messages/heartbeat_request.h"
#include "common/protocol/messages/heartbeat_response.h"

namespace highwater::server {

using api::ErrorCode;
using messages::HeartbeatRequest;
using messages::HeartbeatResponse;

io::Task<HeartbeatResponse> heartbeat(const HeartbeatRequest& request, RequestContext& context) {
  const std::string_view group = request.group_id.view();
  if (!context.allows(Operation::read, Resource::group, group))
    co_return failed<HeartbeatResponse>(ErrorCode::group_authorization_failed);
  if (group.empty()) co_return failed<HeartbeatResponse>(ErrorCode::invalid_group_id);
  auto answer = co_await ask_group<HeartbeatResponse>(group, request, context);
  // The members are not known yet: none is told to leave.
  if (!answer && answer.error() == ErrorCode::coordinator_load_in_progress) co_return HeartbeatResponse();
  co_return answer_or_error(std::move(answer));
}

}  // namespace highwater::server
