// SyncGroup: the leader of a classic group brings the assignment, every member fetches its own.
// v3 static members (KIP-345) · v4 flexible · v5 protocol type and name (KIP-559)
#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/sync_group_request.h"
#include "common/protocol/messages/sync_group_response.h"

namespace highwater::server {

using api::ErrorCode;
using messages::SyncGroupRequest;
using messages::SyncGroupResponse;

io::Task<SyncGroupResponse> sync_group(const SyncGroupRequest& request, RequestContext& context) {
  const std::string_view group = request.group_id.view();
  const bool names_protocol = request.protocol_type && request.protocol_name;
  if (api::sync_group_names_protocol(context.version()) && !names_protocol)
    co_return failed<SyncGroupResponse>(ErrorCode::inconsistent_group_protocol);
  if (!context.allows(Operation::read, Resource::group, group))
    co_return failed<SyncGroupResponse>(ErrorCode::group_authorization_failed);
  if (group.empty()) co_return failed<SyncGroupResponse>(ErrorCode::invalid_group_id);
  auto answer = co_await ask_group<SyncGroupResponse>(group, request, context);
  co_return answer_or_error(std::move(answer));
}

}  // namespace highwater::server
