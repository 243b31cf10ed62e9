// ControllerRegistration: another controller tells where it listens and what it knows (KIP-919).
#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/quorum_handlers.h"
#include "common/protocol/messages/controller_registration_request.h"
#include "common/protocol/messages/controller_registration_response.h"

namespace highwater::server {

using messages::ControllerRegistrationRequest;
using messages::ControllerRegistrationResponse;

io::Task<ControllerRegistrationResponse> controller_registration(const ControllerRegistrationRequest& request,
                                                                 RequestContext& context) {
  return hand_on<ControllerRegistrationResponse>(request, context, controller_caller(context));
}

}  // namespace highwater::server
