// AllocateProducerIds: of a broker, handed to the controller.
#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/handlers.h"
#include "common/protocol/messages/allocate_producer_ids_request.h"
#include "common/protocol/messages/allocate_producer_ids_response.h"

namespace highwater::server {

using messages::AllocateProducerIdsRequest;
using messages::AllocateProducerIdsResponse;

io::Task<AllocateProducerIdsResponse> allocate_producer_ids(const AllocateProducerIdsRequest& request,
                                                            RequestContext& context) {
  return hand_on<AllocateProducerIdsResponse>(request, context, controller_caller(context));
}

}  // namespace highwater::server
