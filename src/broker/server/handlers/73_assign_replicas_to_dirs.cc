// AssignReplicasToDirs: of a broker, handed on to the controller (KIP-858).
#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/handlers.h"
#include "common/protocol/messages/assign_replicas_to_dirs_request.h"
#include "common/protocol/messages/assign_replicas_to_dirs_response.h"

namespace highwater::server {

using messages::AssignReplicasToDirsRequest;
using messages::AssignReplicasToDirsResponse;

io::Task<AssignReplicasToDirsResponse> assign_replicas_to_dirs(const AssignReplicasToDirsRequest& request,
                                                               RequestContext& context) {
  return hand_on<AssignReplicasToDirsResponse>(request, context, controller_caller(context));
}

}  // namespace highwater::server
