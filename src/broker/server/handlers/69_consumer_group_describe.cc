// ConsumerGroupDescribe (KIP-848): consumer groups with their members and assignments. v1 kinds of members
#include "broker/server/handlers/group_description.h"
#include "broker/server/handlers/group_handlers.h"
#include "broker/server/handlers/group_protocols.h"
#include "common/machines/configs/java_order.h"
#include "common/protocol/messages/consumer_group_describe_request.h"
#include "common/protocol/messages/consumer_group_describe_response.h"

namespace highwater::server {
namespace {

using messages::ConsumerGroupDescribeRequest;
using messages::ConsumerGroupDescribeResponse;
using Described = ConsumerGroupDescribeResponse::DescribedGroup;

bool may_see_topics(const Described& group, const RequestContext& context) {
  const auto may_see = [&](const auto& assignment) {
    for (const auto& topic : assignment.topic_partitions)
      if (!context.allows(Operation::describe, Resource::topic, topic.topic_name.view())) return false;
    return true;
  };
  for (const auto& member : group.members)
    if (!may_see(member.assignment) || !may_see(member.target_assignment)) return false;
  return true;
}

}  // namespace

io::Task<ConsumerGroupDescribeResponse> consumer_group_describe(const ConsumerGroupDescribeRequest& request,
                                                                RequestContext& context) {
  const GroupDescription<ConsumerGroupDescribeResponse> how{
      speaks_consumer_protocol(context), &group::GroupMachine::describe_consumer_group, may_see_topics};
  auto response = co_await describe_each_group(request, context, how);
  for (Described& group : response.groups)
    configs::sort_in_timeline_order(group.members, [](const auto& member) { return member.member_id.view(); });
  co_return response;
}

}  // namespace highwater::server
