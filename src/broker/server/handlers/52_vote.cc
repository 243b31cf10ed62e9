// Vote: of a node that would lead the metadata log, or asks whether it would be elected.
// v1 directory ids (KIP-853) · v2 the vote before the vote (KIP-996)
#include "broker/server/handlers/log_call.h"
#include "broker/server/handlers/quorum_handlers.h"
#include "common/protocol/messages/vote_request.h"
#include "common/protocol/messages/vote_response.h"

namespace highwater::server {

using messages::VoteRequest;
using messages::VoteResponse;

io::Task<VoteResponse> vote(const VoteRequest& request, RequestContext& context) {
  return context.doors.metadata_log->vote(request, log_caller(context));
}

}  // namespace highwater::server
