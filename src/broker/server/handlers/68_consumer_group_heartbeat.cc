// ConsumerGroupHeartbeat (KIP-848): a member of a consumer group joins, lives, moves partitions and leaves.
// v1 regular expressions, ids made by members (KIP-1082)
#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "broker/server/handlers/group_protocols.h"
#include "common/protocol/messages/consumer_group_heartbeat_request.h"
#include "common/protocol/messages/consumer_group_heartbeat_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::ConsumerGroupHeartbeatRequest;
using messages::ConsumerGroupHeartbeatResponse;

ErrorCode check_request(const ConsumerGroupHeartbeatRequest& request, const RequestContext& context) {
  if (!speaks_consumer_protocol(context)) return ErrorCode::unsupported_version;
  if (!context.allows(Operation::read, Resource::group, request.group_id.view()))
    return ErrorCode::group_authorization_failed;
  if (!request.subscribed_topic_names) return ErrorCode::none;
  for (const wire::Text& topic : *request.subscribed_topic_names)
    if (!context.allows(Operation::describe, Resource::topic, topic.view()))
      return ErrorCode::topic_authorization_failed;
  return ErrorCode::none;
}

}  // namespace

io::Task<ConsumerGroupHeartbeatResponse> consumer_group_heartbeat(const ConsumerGroupHeartbeatRequest& request,
                                                                  RequestContext& context) {
  if (const ErrorCode error = check_request(request, context); error != ErrorCode::none)
    co_return failed<ConsumerGroupHeartbeatResponse>(error);
  auto answer = co_await ask_group<ConsumerGroupHeartbeatResponse>(request.group_id.view(), request, context);
  co_return answer_or_error(std::move(answer));
}

}  // namespace highwater::server
