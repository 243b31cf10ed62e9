// BrokerHeartbeat: a broker says that it lives, how far it knows the metadata, and whether it may go (KIP-631).
// v1 directories that went offline (KIP-858) · v2 cordoned directories (KIP-1066)
#include "protocol/messages/broker_heartbeat_request.h"
#include "protocol/messages/broker_heartbeat_response.h"
#include "server/handlers/controller_call.h"
#include "server/handlers/log_call.h"
#include "server/handlers/quorum_handlers.h"

namespace highwater::server {

using messages::BrokerHeartbeatRequest;
using messages::BrokerHeartbeatResponse;

io::Task<BrokerHeartbeatResponse> broker_heartbeat(const BrokerHeartbeatRequest& request, RequestContext& context) {
  auto handed = hand_on<BrokerHeartbeatResponse>(request, context, controller_caller(context));
  auto response = co_await std::move(handed);
  if (response.error_code == 0) note_broker(context, request.broker_id);
  co_return response;
}

}  // namespace highwater::server
