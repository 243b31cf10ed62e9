// UpdateRaftVoter: a voter tells the leader of the metadata log where it listens and what it knows (KIP-853).
#include "protocol/messages/update_raft_voter_request.h"
#include "protocol/messages/update_raft_voter_response.h"
#include "server/handlers/controller_call.h"
#include "server/handlers/quorum_handlers.h"

namespace highwater::server {

using messages::UpdateRaftVoterRequest;
using messages::UpdateRaftVoterResponse;

io::Task<UpdateRaftVoterResponse> update_raft_voter(const UpdateRaftVoterRequest& request, RequestContext& context) {
  return hand_on<UpdateRaftVoterResponse>(request, context, controller_caller(context));
}

}  // namespace highwater::server
