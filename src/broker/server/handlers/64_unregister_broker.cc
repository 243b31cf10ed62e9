// UnregisterBroker: handed to the controller.
#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/handlers.h"
#include "common/protocol/messages/unregister_broker_request.h"
#include "common/protocol/messages/unregister_broker_response.h"

namespace highwater::server {

using messages::UnregisterBrokerRequest;
using messages::UnregisterBrokerResponse;

io::Task<UnregisterBrokerResponse> unregister_broker(const UnregisterBrokerRequest& request, RequestContext& context) {
  return hand_on<UnregisterBrokerResponse>(request, context, controller_caller(context));
}

}  // namespace highwater::server
