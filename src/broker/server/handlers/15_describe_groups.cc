// DescribeGroups: classic groups with their members.
// v3 authorized operations (KIP-430) · v4 static members (KIP-345) · v5 flexible · v6 GROUP_ID_NOT_FOUND (KIP-1043)
#include <utility>
#include <vector>

#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/describe_groups_request.h"
#include "common/protocol/messages/describe_groups_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::DescribeGroupsRequest;
using messages::DescribeGroupsResponse;
using Described = DescribeGroupsResponse::DescribedGroup;

io::Future<engine::Coordinated<Described>> ask_coordinator(std::string_view group, const RequestContext& context) {
  auto question = [id = std::string(group), version = context.version()](const group::GroupMachine& machine) {
    return machine.describe(id, version);
  };
  return context.doors.groups->query<Described>(group, context.within_listing_budget(std::move(question)));
}

Described refused(const wire::Text& group, ErrorCode error) {
  Described described;
  described.group_id = group;
  described.error_code = api::wire_code(error);
  return described;
}

}  // namespace

io::Task<DescribeGroupsResponse> describe_groups(const DescribeGroupsRequest& request, RequestContext& context) {
  DescribeGroupsResponse response;
  std::vector<const wire::Text*> names;
  std::vector<io::Future<engine::Coordinated<Described>>> asked;
  for (const wire::Text& group : request.groups) {
    if (!context.allows(Operation::describe, Resource::group, group.view())) {
      response.groups.push_back(refused(group, ErrorCode::group_authorization_failed));
      continue;
    }
    names.push_back(&group);
    asked.push_back(ask_coordinator(group.view(), context));
  }
  const bool tells_operations =
      request.include_authorized_operations && api::describe_groups_has_operations(context.version());
  for (std::size_t i = 0; i < asked.size(); ++i) {
    engine::Coordinated<Described> answer = co_await std::move(asked[i]);
    Described group = answer ? std::move(*answer) : refused(*names[i], answer.error());
    if (tells_operations && group.error_code == 0)
      group.authorized_operations = context.authorized_operations(Resource::group, names[i]->view());
    response.groups.push_back(std::move(group));
  }
  co_return response;
}

}  // namespace highwater::server
