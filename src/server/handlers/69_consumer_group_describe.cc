// ConsumerGroupDescribe (KIP-848): consumer groups with their members and assignments. v1 kinds of members
#include <utility>
#include <vector>

#include "protocol/messages/consumer_group_describe_request.h"
#include "protocol/messages/consumer_group_describe_response.h"
#include "server/handlers/consumer_protocol.h"
#include "server/handlers/group_call.h"
#include "server/handlers/group_handlers.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::ConsumerGroupDescribeRequest;
using messages::ConsumerGroupDescribeResponse;
using Described = ConsumerGroupDescribeResponse::DescribedGroup;

io::Future<engine::Coordinated<Described>> ask(std::string_view group, const RequestContext& context) {
  auto question = [id = std::string(group)](const group::GroupMachine& machine) {
    return machine.describe_consumer_group(id);
  };
  return context.doors.groups->query<Described>(group, std::move(question));
}

Described refused(const wire::Text& group, ErrorCode error) {
  Described described;
  described.group_id = group;
  described.error_code = api::wire_code(error);
  return described;
}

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
  ConsumerGroupDescribeResponse response;
  const bool is_enabled = speaks_consumer_protocol(context);
  std::vector<const wire::Text*> names;
  std::vector<io::Future<engine::Coordinated<Described>>> asked;
  for (const wire::Text& group : request.group_ids) {
    ErrorCode error = ErrorCode::none;
    if (!is_enabled) {
      error = ErrorCode::unsupported_version;
    } else if (!context.allows(Operation::describe, Resource::group, group.view())) {
      error = ErrorCode::group_authorization_failed;
    } else if (group.empty()) {
      error = ErrorCode::invalid_group_id;
    }
    if (error != ErrorCode::none) {
      response.groups.push_back(refused(group, error));
      continue;
    }
    names.push_back(&group);
    asked.push_back(ask(group.view(), context));
  }
  for (std::size_t i = 0; i < asked.size(); ++i) {
    engine::Coordinated<Described> answer = co_await std::move(asked[i]);
    Described group = answer ? std::move(*answer) : refused(*names[i], answer.error());
    if (!may_see_topics(group, context)) {
      group = refused(*names[i], ErrorCode::topic_authorization_failed);
      group.error_message = "The group has described topic(s) that the client is not authorized to describe.";
    }
    if (request.include_authorized_operations && group.error_code == 0)
      group.authorized_operations = context.authorized_operations(Resource::group, names[i]->view());
    response.groups.push_back(std::move(group));
  }
  co_return response;
}

}  // namespace highwater::server
