// AddRaftVoter: a controller votes on the metadata log from now on (KIP-853). v1 answered before it is committed
// (KIP-1186)
#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/quorum_handlers.h"
#include "common/protocol/messages/add_raft_voter_request.h"
#include "common/protocol/messages/add_raft_voter_response.h"

namespace highwater::server {

using messages::AddRaftVoterRequest;
using messages::AddRaftVoterResponse;

io::Task<AddRaftVoterResponse> add_raft_voter(const AddRaftVoterRequest& request, RequestContext& context) {
  return hand_on<AddRaftVoterResponse>(request, context, controller_caller(context));
}

}  // namespace highwater::server
