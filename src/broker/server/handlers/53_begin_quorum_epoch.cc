// BeginQuorumEpoch: of a node that leads the metadata log since its election. v1 directory ids, addresses (KIP-853)
#include "broker/server/handlers/log_call.h"
#include "broker/server/handlers/quorum_handlers.h"
#include "common/protocol/messages/begin_quorum_epoch_request.h"
#include "common/protocol/messages/begin_quorum_epoch_response.h"

namespace highwater::server {

using messages::BeginQuorumEpochRequest;
using messages::BeginQuorumEpochResponse;

io::Task<BeginQuorumEpochResponse> begin_quorum_epoch(const BeginQuorumEpochRequest& request, RequestContext& context) {
  return context.doors.metadata_log->begin_epoch(request, log_caller(context));
}

}  // namespace highwater::server
