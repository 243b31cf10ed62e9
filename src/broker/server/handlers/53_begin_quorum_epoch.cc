// BeginQuorumEpoch: of a node that leads the metadata log since its election. v1 directory ids, addresses (KIP-853)
#include "protocol/messages/begin_quorum_epoch_request.h"
#include "protocol/messages/begin_quorum_epoch_response.h"
#include "server/handlers/log_call.h"
#include "server/handlers/quorum_handlers.h"

namespace highwater::server {

using messages::BeginQuorumEpochRequest;
using messages::BeginQuorumEpochResponse;

io::Task<BeginQuorumEpochResponse> begin_quorum_epoch(const BeginQuorumEpochRequest& request, RequestContext& context) {
  return context.doors.metadata_log->begin_epoch(request, log_caller(context));
}

}  // namespace highwater::server
