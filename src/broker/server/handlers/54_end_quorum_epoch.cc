// EndQuorumEpoch: of a node that leads the metadata log no more, and says who could.
// v1 directory ids, addresses (KIP-853)
#include "broker/server/handlers/log_call.h"
#include "broker/server/handlers/quorum_handlers.h"
#include "common/protocol/messages/end_quorum_epoch_request.h"
#include "common/protocol/messages/end_quorum_epoch_response.h"

namespace highwater::server {

using messages::EndQuorumEpochRequest;
using messages::EndQuorumEpochResponse;

io::Task<EndQuorumEpochResponse> end_quorum_epoch(const EndQuorumEpochRequest& request, RequestContext& context) {
  return context.doors.metadata_log->end_epoch(request, log_caller(context));
}

}  // namespace highwater::server
