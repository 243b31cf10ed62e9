// RemoveRaftVoter: a controller votes on the metadata log no more (KIP-853).
#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/quorum_handlers.h"
#include "common/protocol/messages/remove_raft_voter_request.h"
#include "common/protocol/messages/remove_raft_voter_response.h"

namespace highwater::server {

using messages::RemoveRaftVoterRequest;
using messages::RemoveRaftVoterResponse;

io::Task<RemoveRaftVoterResponse> remove_raft_voter(const RemoveRaftVoterRequest& request, RequestContext& context) {
  return hand_on<RemoveRaftVoterResponse>(request, context, controller_caller(context));
}

}  // namespace highwater::server
