// BrokerRegistration: a broker joins the cluster, fenced at first (KIP-631).
// v2 directory ids (KIP-858) · v3 epoch of the last clean stop (KIP-966) · v4 features from level 0 on
#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/log_call.h"
#include "broker/server/handlers/quorum_handlers.h"
#include "common/protocol/messages/broker_registration_request.h"
#include "common/protocol/messages/broker_registration_response.h"

namespace highwater::server {

using messages::BrokerRegistrationRequest;
using messages::BrokerRegistrationResponse;

io::Task<BrokerRegistrationResponse> broker_registration(const BrokerRegistrationRequest& request,
                                                         RequestContext& context) {
  auto handed = hand_on<BrokerRegistrationResponse>(request, context, controller_caller(context));
  auto response = co_await std::move(handed);
  if (response.error_code != 0) co_return response;
  context.doors.broker_connections->on_registration(request.broker_id);
  note_broker(context, request.broker_id);
  co_return response;
}

}  // namespace highwater::server
