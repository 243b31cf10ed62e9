// UnregisterController (KIP-1312): forwarded to the active controller.
#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/handlers.h"
#include "common/protocol/messages/unregister_controller_request.h"
#include "common/protocol/messages/unregister_controller_response.h"

namespace highwater::server {

using messages::UnregisterControllerRequest;
using messages::UnregisterControllerResponse;

io::Task<UnregisterControllerResponse> unregister_controller(const UnregisterControllerRequest& request,
                                                             RequestContext& context) {
  return hand_on<UnregisterControllerResponse>(request, context, controller_caller(context));
}

}  // namespace highwater::server
