// StreamsGroupDescribe (KIP-1071): streams groups with their topology, members and tasks.
#include "broker/server/handlers/group_description.h"
#include "broker/server/handlers/group_handlers.h"
#include "broker/server/handlers/group_protocols.h"
#include "broker/server/handlers/topology_topics.h"
#include "common/protocol/messages/streams_group_describe_request.h"
#include "common/protocol/messages/streams_group_describe_response.h"

namespace highwater::server {
namespace {

using messages::StreamsGroupDescribeResponse;

// KIP-1331: only a plug-in of Kafka stores the descriptions of topologies.
constexpr std::int8_t description_not_stored = 1;

bool may_see_topology(const StreamsGroupDescribeResponse::DescribedGroup& group, const RequestContext& context) {
  if (!group.topology || !group.topology->subtopologies) return true;
  return may_describe_all(topology_topics(*group.topology->subtopologies), context);
}

}  // namespace

io::Task<StreamsGroupDescribeResponse> streams_group_describe(const messages::StreamsGroupDescribeRequest& request,
                                                              RequestContext& context) {
  const GroupDescription<StreamsGroupDescribeResponse> how{
      serves_streams_groups(context), &group::GroupMachine::describe_streams_group, may_see_topology,
      "The described group uses topics that the client is not authorized to describe."};
  StreamsGroupDescribeResponse response = co_await describe_each_group(request, context, how);
  for (auto& group : response.groups)
    if (request.include_topology_description && group.error_code == 0)
      group.topology_description_status = description_not_stored;
  co_return response;
}

}  // namespace highwater::server
