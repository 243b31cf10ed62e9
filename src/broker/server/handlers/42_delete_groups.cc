// DeleteGroups (KIP-229): empty groups go with their offsets. v2 flexible · v3 error messages
#include <set>
#include <utility>
#include <vector>

#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "common/protocol/messages/delete_groups_request.h"
#include "common/protocol/messages/delete_groups_response.h"

namespace highwater::server {

using api::ErrorCode;
using messages::DeleteGroupsRequest;
using messages::DeleteGroupsResponse;

io::Task<DeleteGroupsResponse> delete_groups(const DeleteGroupsRequest& request, RequestContext& context) {
  std::set<std::string_view> once;
  std::vector<const wire::Text*> names, denied;
  std::vector<io::Future<engine::Coordinated<DeleteGroupsResponse>>> asked;
  for (const wire::Text& group : request.groups_names) {
    if (!once.insert(group.view()).second) continue;
    if (!context.allows(Operation::remove, Resource::group, group.view())) {
      denied.push_back(&group);
      continue;
    }
    DeleteGroupsRequest one;
    one.groups_names.push_back(group);
    names.push_back(&group);
    asked.push_back(ask_group<DeleteGroupsResponse>(group.view(), one, context));
  }
  DeleteGroupsResponse response;
  for (std::size_t i = 0; i < asked.size(); ++i) {
    engine::Coordinated<DeleteGroupsResponse> answer = co_await std::move(asked[i]);
    if (answer) {
      response.results.push_back(std::move(answer->results[0]));
    } else {
      response.results.push_back({*names[i], api::wire_code(answer.error())});
    }
  }
  for (const wire::Text* name : denied)
    response.results.push_back({*name, api::wire_code(ErrorCode::group_authorization_failed)});
  co_return response;
}

}  // namespace highwater::server
