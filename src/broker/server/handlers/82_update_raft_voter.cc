// UpdateRaftVoter: a voter tells the leader of the metadata log where it listens and what it knows (KIP-853).
#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/quorum_handlers.h"
#include "common/protocol/messages/update_raft_voter_request.h"
#include "common/protocol/messages/update_raft_voter_response.h"

namespace highwater::server {

using messages::UpdateRaftVoterRequest;
using messages::UpdateRaftVoterResponse;

io::Task<UpdateRaftVoterResponse> update_raft_voter(const UpdateRaftVoterRequest& request, RequestContext& context) {
  return hand_on<UpdateRaftVoterResponse>(request, context, controller_caller(context));
}

}  // namespace highwater::server
