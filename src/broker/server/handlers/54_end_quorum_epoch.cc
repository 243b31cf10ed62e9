// EndQuorumEpoch: of a node that leads the metadata log no more, and says who could.
// v1 directory ids, addresses (KIP-853)
#include "protocol/messages/end_quorum_epoch_request.h"
#include "protocol/messages/end_quorum_epoch_response.h"
#include "server/handlers/log_call.h"
#include "server/handlers/quorum_handlers.h"

namespace highwater::server {

using messages::EndQuorumEpochRequest;
using messages::EndQuorumEpochResponse;

io::Task<EndQuorumEpochResponse> end_quorum_epoch(const EndQuorumEpochRequest& request, RequestContext& context) {
  return context.doors.metadata_log->end_epoch(request, log_caller(context));
}

}  // namespace highwater::server
