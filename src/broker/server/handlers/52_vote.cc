// Vote: of a node that would lead the metadata log, or asks whether it would be elected.
// v1 directory ids (KIP-853) · v2 the vote before the vote (KIP-996)
#include "protocol/messages/vote_request.h"
#include "protocol/messages/vote_response.h"
#include "server/handlers/log_call.h"
#include "server/handlers/quorum_handlers.h"

namespace highwater::server {

using messages::VoteRequest;
using messages::VoteResponse;

io::Task<VoteResponse> vote(const VoteRequest& request, RequestContext& context) {
  return context.doors.metadata_log->vote(request, log_caller(context));
}

}  // namespace highwater::server
