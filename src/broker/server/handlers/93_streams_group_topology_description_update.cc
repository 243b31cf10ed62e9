// StreamsGroupTopologyDescriptionUpdate (KIP-1331): a member sends the description of its topology to a plug-in of the
// broker. There is no such plug-in here, so no heartbeat asks for it, and the answer is that of Kafka without one.
#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "broker/server/handlers/group_protocols.h"
#include "common/protocol/messages/streams_group_topology_description_update_request.h"
#include "common/protocol/messages/streams_group_topology_description_update_response.h"

namespace highwater::server {

io::Task<messages::StreamsGroupTopologyDescriptionUpdateResponse> streams_group_topology_description_update(
    const messages::StreamsGroupTopologyDescriptionUpdateRequest& request, RequestContext& context) {
  using Response = messages::StreamsGroupTopologyDescriptionUpdateResponse;
  if (!serves_streams_groups(context)) co_return failed<Response>(api::ErrorCode::unsupported_version);
  if (!context.allows(Operation::read, Resource::group, request.group_id.view()))
    co_return failed<Response>(api::ErrorCode::group_authorization_failed);
  co_return explained<Response>(api::ErrorCode::unsupported_version,
                                "The broker has no streams group topology description plugin configured.");
}

}  // namespace highwater::server
