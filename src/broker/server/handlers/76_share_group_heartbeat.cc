// ShareGroupHeartbeat (KIP-932): a member of a share group joins, stays and leaves.
#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "broker/server/handlers/group_protocols.h"
#include "common/protocol/messages/share_group_heartbeat_request.h"
#include "common/protocol/messages/share_group_heartbeat_response.h"

namespace highwater::server {

io::Task<messages::ShareGroupHeartbeatResponse> share_group_heartbeat(
    const messages::ShareGroupHeartbeatRequest& request, RequestContext& context) {
  using api::ErrorCode;
  using Response = messages::ShareGroupHeartbeatResponse;
  constexpr std::size_t member_id_bytes_max = 36;  // a UUID with dashes
  if (!serves_share_groups(context)) co_return failed<Response>(ErrorCode::unsupported_version);
  if (!context.allows(Operation::read, Resource::group, request.group_id.view()))
    co_return failed<Response>(ErrorCode::group_authorization_failed);
  if (request.member_id.empty() || request.member_id.size() > member_id_bytes_max)
    co_return explained<Response>(ErrorCode::invalid_request, "Invalid member id in the request.");
  if (request.subscribed_topic_names)
    for (const wire::Text& topic : *request.subscribed_topic_names)
      if (!context.allows(Operation::describe, Resource::topic, topic.view()))
        co_return failed<Response>(ErrorCode::topic_authorization_failed);
  auto answer = co_await ask_group<Response>(request.group_id.view(), request, context);
  co_return answer_or_error(std::move(answer));
}

}  // namespace highwater::server
