// ShareGroupDescribe (KIP-932): share groups with their members and assignments.
#include "broker/server/handlers/group_description.h"
#include "broker/server/handlers/group_handlers.h"
#include "broker/server/handlers/group_protocols.h"
#include "common/protocol/messages/share_group_describe_request.h"
#include "common/protocol/messages/share_group_describe_response.h"

namespace highwater::server {
namespace {

using messages::ShareGroupDescribeResponse;

bool may_see_assignments(const ShareGroupDescribeResponse::DescribedGroup& group, const RequestContext& context) {
  for (const auto& member : group.members)
    for (const auto& topic : member.assignment.topic_partitions)
      if (!context.allows(Operation::describe, Resource::topic, topic.topic_name.view())) return false;
  return true;
}

}  // namespace

io::Task<ShareGroupDescribeResponse> share_group_describe(const messages::ShareGroupDescribeRequest& request,
                                                          RequestContext& context) {
  const GroupDescription<ShareGroupDescribeResponse> how{
      serves_share_groups(context), &group::GroupMachine::describe_share_group, may_see_assignments};
  auto response = co_await describe_each_group(request, context, how);
  // Kafka adds the text for this type of group only.
  for (auto& group : response.groups)
    if (group.error_code == api::wire_code(api::ErrorCode::not_coordinator))
      explain(group, api::ErrorCode::not_coordinator);
  co_return response;
}

}  // namespace highwater::server
